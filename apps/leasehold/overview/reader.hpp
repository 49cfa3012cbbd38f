// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/fleet/overview.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <string>

namespace leasehold::app {

using run_holders = std::map<std::string, bool>;

/// The latest snapshot of a fleet. The runs of its units are packed; see
/// packed_runs.hpp.
struct fleet_snapshot {
  /// Empty, with a time of 0, until a read has succeeded. Never null.
  std::shared_ptr<const fleet::overview> all
    = std::make_shared<fleet::overview>();

  /// Why the latest read failed; `all` is then older.
  backend::failure failure = {};

  /// A warning for viewers that `all` is incomplete or may be out of date, or
  /// that the store is out of use. Empty if there is none.
  std::string caveat = {};

  /// The holders of all runs, and whether each is still at work on one.
  std::shared_ptr<const run_holders> holders = std::make_shared<run_holders>();

  bool is_known() const noexcept {
    return all->fleet.now_us != 0;
  }
};

/// Reads the fleet for all viewers in this process. It has its own thread and
/// store session, reads only when asked, and sends on average at most one
/// statement every two seconds. Thread-safe.
class overview_reader {
public:
  static constexpr std::chrono::seconds statement_interval{2};

  /// Reads only the units whose work ID starts with `prefix`.
  explicit overview_reader(backend::store_source source,
                           std::string prefix = {}, bool shows_seal = false);

  overview_reader(const overview_reader&) = delete;
  overview_reader& operator=(const overview_reader&) = delete;

  /// Does not wait for the store.
  ~overview_reader();

  /// Returns the latest snapshot. Starts a read if the last one began at least
  /// `max_age` ago and the rate limit allows it. Waits for a running read until
  /// `timeout` after its start, unless the previous read has failed.
  fleet_snapshot get(duration max_age, duration timeout);

  /// As `get`, but the snapshot may only count the units, in `omitted`. It has
  /// a rate limit of its own, so that it holds up no viewer.
  fleet_snapshot get_counts(duration max_age, duration timeout);

private:
  struct shared;
  std::shared_ptr<shared> shared_;
};

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/daemon/context.hpp"
#include "leasehold/leader.hpp"
#include "leasehold/pool.hpp"

#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace leasehold::app {

class repeat_filter;

/// A pool or an election of the program, as the main thread knows it. After
/// each change of these flags, `pool_context::has_updates` is called. Its
/// destructor ends its actor, and then its LEASE.
class part {
public:
  part() = default;
  part(const part&) = delete;
  part& operator=(const part&) = delete;
  virtual ~part() = default;

  /// Makes these the units of a pool. An election that has failed for good
  /// starts again instead.
  virtual void reload(replace_work_ids list) = 0;

  /// Removes units from a pool.
  virtual void remove(std::vector<std::string> /*work_ids*/) {
  }

  virtual void stop(stop_mode how) = 0;

  /// Some of its units have not ended, or it has not yet seen its last list.
  bool has_work = true;
  /// It has stopped, and is no member or candidate any more.
  bool is_over = false;
  /// All of its work has failed for good.
  bool has_failed = false;
};

using part_ptr = std::shared_ptr<part>;

/// Starts a pool that outlives its units. It logs each time that they have all
/// ended. @throws std::runtime_error if the options are wrong.
part_ptr start_pool(caf::actor_system& sys, const pool_context& context,
                    pool_options options,
                    std::optional<duration> stated_grace = {});

/// Makes this process a candidate in an election. It competes again
/// after each term, until it is stopped, or its work retires or fails for good.
/// @throws std::runtime_error if the options are wrong.
part_ptr start_election(caf::actor_system& sys, const pool_context& context,
                        const config::pool& settings, leader_options options,
                        std::shared_ptr<repeat_filter> failures);

/// Returns the actor. @throws std::runtime_error with `name` and the error.
template <class T>
T checked(caf::expected<T> got, const std::string& name) {
  if (!got)
    throw std::runtime_error(name + ": " + render(got.error()));
  return std::move(*got);
}

} // namespace leasehold::app

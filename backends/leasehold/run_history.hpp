// SPDX-License-Identifier: Apache-2.0
//
// The last runs of a unit of work, as its record keeps them.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/run_note.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace leasehold {

/// One grant, from its acquire to its end. Times are the store's, in
/// microseconds since the Unix epoch, exact to a millisecond.
struct run_record {
  std::string holder_id = {};

  /// The fencing token of the run.
  std::int64_t number = 0;

  run_ending ending = run_ending::running;

  std::int64_t began_us = 0;

  /// When the lease was released, broken or expired; 0 while it is held.
  std::int64_t ended_us = 0;

  /// The time of the run's last renewal, checkpoint or release. A holder that
  /// crashed did so between this time and `ended_us`.
  std::int64_t seen_us = 0;

  /// The size of the state that the run left behind.
  std::uint64_t state_bytes = 0;

  run_note note = {};

  /// Set for the last failure if it is older than the recent runs. The history
  /// may have dropped the runs in between.
  bool is_detached = false;
  /// The stored time of the last update. It equals `seen_us`, except that it is
  /// before `began_us` if the store's clock went back during the run.
  std::int64_t updated_us = 0;

  friend bool operator==(const run_record&, const run_record&) = default;
};

/// Whether a run with this ending did its work.
bool is_success(run_ending x) noexcept;

/// Whether a run with this ending was ended against the will of its holder, or
/// by an error.
bool is_failure(run_ending x) noexcept;

/// The last runs of a unit, newest first, followed by its last failure if that
/// is older. `record` was listed `with_history` at `now_us`. If the store keeps
/// no history, the result is the one run that the row itself shows.
std::vector<run_record> runs_of(const backend::row& record,
                                std::int64_t now_us);

namespace internal {

/// As `runs_of`, but also returns the history entries that it hides: those with
/// the ending `scheduled` and no detail text. No work ran for them. An example
/// is the entry that sets the first scheduled time of a new unit.
std::vector<run_record> entries_of(const backend::row& record,
                                   std::int64_t now_us);

} // namespace internal

} // namespace leasehold

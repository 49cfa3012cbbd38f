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

  /// Its fencing token.
  std::int64_t number = 0;

  run_ending ending = run_ending::running;

  std::int64_t began_us = 0;

  /// When it was released or broken, or expired; 0 while it is held.
  std::int64_t ended_us = 0;

  /// Its last renewal, checkpoint or release. A holder that crashed did so
  /// between this and `ended_us`.
  std::int64_t seen_us = 0;

  /// The size of the state that it left.
  std::uint64_t state_bytes = 0;

  run_note note = {};

  /// Runs between this one and the next newer one may have been dropped.
  bool is_detached = false;
  /// As `seen_us`, but before `began_us` if the clock went back meanwhile.
  std::int64_t updated_us = 0;

  friend bool operator==(const run_record&, const run_record&) = default;
};

/// Whether a run with this ending did its work.
bool is_success(run_ending x) noexcept;

/// Whether it ended against the will of its holder, or with an error.
bool is_failure(run_ending x) noexcept;

/// Newest first, for a row that was listed `with_history` at `now_us`: its last
/// runs, and its last failure if that is older. Where no history is kept, this
/// is the one run that the row itself shows.
std::vector<run_record> runs_of(const backend::row& record,
                                std::int64_t now_us);

/// As `runs_of`, with the mark that put a new unit on its schedule.
std::vector<run_record> lines_of(const backend::row& record,
                                 std::int64_t now_us);

} // namespace leasehold

// SPDX-License-Identifier: Apache-2.0
//
// The result of work, for actors and for the blocking calls. Includes no CAF.
#pragma once

#include "leasehold/error.hpp"
#include "leasehold/exit_mode.hpp"
#include "leasehold/run_note.hpp"
#include "leasehold/token.hpp"

#include <optional>
#include <string>

namespace leasehold {

/// How work ended.
struct work_result {
  /// `none` is a success, and `retire` means done for good. `work_permanent`
  /// means that no attempt will help, and `fenced` that the work has noticed
  /// the loss of its lease. With any other code, this run has failed.
  ec code = ec::none;

  /// A human-readable reason for a failure.
  std::string detail;

  /// The final state. If absent, the stored state stays; an empty one clears
  /// it, unless a stop or a limit keeps a success from counting.
  std::optional<std::string> state;

  /// Why the work ended early, if its SLOT did not ask it to.
  release_reason reason = release_reason::none;

  /// The details of this run for the unit's history. The SLOT adds `detail` to
  /// them, and the time at which the unit must run again.
  run_note note = {};

  /// The exit to record in place of the one that follows from `code`. Setting
  /// it states that nothing of the work is still running. The lease is then
  /// released even if it was not renewed in time, though not as a success. The
  /// field is ignored if the store has rejected the token, if `code` is
  /// work_threw, or if it is not finished, abandoned or retired.
  exit_mode exit = exit_mode::none;

  /// This result with `value` as its state: `retired().with_state(at, codec)`.
  /// If the codec fails, the run fails, and its stored state stays.
  template <class T, class Codec>
  [[nodiscard]] work_result with_state(const T& value,
                                       const Codec& codec) const {
    auto bytes = codec.encode(value);
    if (bytes)
      return {code, detail, std::move(*bytes), reason, note, exit};
    std::string why = "its final state could not be encoded";
    if constexpr (requires { why += bytes.error().detail; })
      why.append(": ").append(bytes.error().detail);
    return {ec::work_failed, std::move(why), std::nullopt, reason, note};
  }
};

/// What a pool tells its work about a run.
struct run_info {
  /// The time for which this run is scheduled, in microseconds since the Unix
  /// epoch. It is 0 unless somebody has named a time, or a scheduled run is
  /// pending or was missed.
  std::int64_t due_us = 0;
  /// 1, plus the runs that have failed for this due time.
  std::uint32_t attempt = 1;
  /// An operator has asked for this run.
  bool is_triggered = false;
  /// The token of the run's place in the pool's semaphore; empty without one.
  token place = {};
  /// The date of `due_us` in the zone of the schedule, as in "2027-03-01";
  /// empty without a due time.
  std::string date = {};
};

/// Functions that make a work_result. work.hpp declares them in `leasehold`,
/// and blocking.hpp in `blocking`.
namespace work_results {

/// The run is complete. Absent state keeps the last checkpoint.
work_result succeeded(std::optional<std::string> state = std::nullopt);

/// Like `succeeded`, but the run counts as a success even if the work was asked
/// to stop, so it is not repeated for that reason.
work_result completed(std::optional<std::string> state = std::nullopt);

/// The work ID is done for good. A later holder finds exit_mode::retired.
work_result retired(std::optional<std::string> state = std::nullopt);

/// This run failed; another may do better.
work_result failed(std::string detail,
                   std::optional<std::string> state = std::nullopt);

/// No run will do better: a pool gives the work ID up.
work_result failed_for_good(std::string detail,
                            std::optional<std::string> state = std::nullopt);

} // namespace work_results

namespace internal {

/// Changes `result` to say that the work only used the lease as a lock. The
/// record keeps `found`, the exit of the previous run, where a release can
/// declare that exit. The run never counts as a success of the unit.
work_result used_as_lock(work_result result, exit_mode found);

} // namespace internal

} // namespace leasehold

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/recovery.hpp"

#include "leasehold/unit/counting.hpp"
#include "leasehold/unit/lateness.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

/// How long a new attempt must run before the unit counts as recovered from a
/// run that failed after `length`.
duration time_to_recover(duration length, bool is_repeated) {
  if (length >= long_run)
    return std::chrono::minutes{10};
  return std::clamp(2 * length, least_lateness,
                    is_repeated ? long_run : most_lateness);
}

} // namespace

bool failure_still_counts(std::span<const history_entry> runs, bool is_service,
                          store_time now) {
  auto length_of
    = [now](const history_entry& x) { return x.ended.value_or(now) - x.began; };
  auto failed = std::ranges::find_if(runs, [](const history_entry& x) {
    return is_success(x.ending) || x.is_detached
           || x.ending == run_ending::reset || x.ending == run_ending::cancelled
           || x.ending == run_ending::failed;
  });
  if (failed == runs.end() || failed->ending != run_ending::failed
      || failed->is_detached)
    return false;
  auto is_repeated
    = failed + 1 != runs.end() && failed[1].ending == run_ending::failed;
  auto needed = time_to_recover(length_of(*failed), is_repeated);
  return std::none_of(runs.begin(), failed, [&](const history_entry& x) {
    if (x.note.is_lock)
      return false;
    auto needs_a_minute = is_service && !x.due && !failed->due
                          && (!is_repeated || x.holder_id != failed->holder_id);
    return length_of(x) >= needed
           || (needs_a_minute && length_of(x) >= std::chrono::minutes{1});
  });
}

bool has_recovered(std::span<const history_entry> runs,
                   const backend::row& record) {
  auto has_failed = [](const history_entry& x) {
    return x.ending == run_ending::failed || x.ending == run_ending::crashed
           || x.ending == run_ending::quarantined;
  };
  auto failed = std::ranges::find_if(runs, has_failed);
  if (failed == runs.end() || failed->ending != run_ending::failed)
    return false;
  auto before = std::find_if(failed + 1, runs.end(),
                             [](const auto& x) { return !x.is_mark(); });
  auto was_long = failed->ended >= failed->began + long_run;
  if (before != runs.end() && has_failed(*before) && !was_long)
    return false;
  // The digests of the state that a run has left, and of the one that it found.
  std::optional<std::uint32_t> left;
  if (record.state)
    left = state_digest(record.state);
  for (auto x = runs.begin(); x != failed; ++x) {
    auto is_run = !x->is_mark();
    auto found = is_run && x->standing ? x->standing->state : std::nullopt;
    auto has_changed
      = found && left ? found != left : x->state_bytes != x[1].state_bytes;
    if (is_run && x->state_bytes != 0 && has_changed)
      return true;
    left = found;
  }
  return false;
}

} // namespace leasehold::internal

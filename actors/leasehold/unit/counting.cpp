// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/counting.hpp"

#include "leasehold/support/digest.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

constexpr duration least_healthy_run = std::chrono::minutes{10};

/// Whether a run counts as a failure of its unit.
bool counts_as_failure(const history_entry& run) {
  // An outage is not the unit's fault, and a lock does none of its work.
  if (run.ending == run_ending::lost || run.note.is_lock)
    return false;
  // A lease that was abandoned without a note was given up on purpose.
  if (run.ending == run_ending::failed)
    return run.note != run_note{};
  return is_failure(run.ending);
}

/// Whether the run was triggered outside the unit's schedule. Such a run has
/// only one attempt.
bool is_extra_run(const history_entry& run) {
  if (!run.standing || !run.standing->due.owed)
    return false;
  return run.is_for_named_time()
         || (run.standing->is_triggered && run.due < run.standing->due.owed);
}

duration time_alive(const history_entry& run) {
  return run.seen - run.began;
}

bool is_long_run(const standing& x, const history_entry& run) {
  if (x.due.owed || run.next || run.note.is_overdue)
    return false;
  return time_alive(run) >= std::max(long_run, run.rerun.value_or(long_run));
}

/// If `run` has lasted far longer than the earlier failed runs, this clears
/// their failures, since the cause of those is evidently gone.
void clear_after_healthy_run(standing& x, const history_entry& run) {
  if (x.counts.is_quarantined || run.note.is_overdue)
    return;
  if (run.rerun && is_long_run(x, run))
    x.counts = {};
  else if (time_alive(run)
           >= std::max(least_healthy_run, 2 * x.counts.failed_after))
    clear_failures(x.counts);
}

void add_failure(standing& x, const history_entry& run) {
  auto& counts = x.counts;
  auto has_crashed = run.ending == run_ending::crashed;
  auto add_to = [&](std::uint32_t& count, std::vector<std::int64_t>& crashes) {
    ++count;
    if (has_crashed)
      crashes.push_back(run.number);
    if (crashes.size() > unit_standing::max_crashes)
      crashes.erase(crashes.begin());
  };
  add_to(counts.failures, counts.crashes);
  if (run.note.attempt != 0 || run.next) {
    auto holder = holder_digest(run.holder_id);
    // A crash on another holder does not reset `failed_on`, since that crash
    // may turn out to be only a lost lease.
    if (counts.attempts == counts.crashed_attempts.size())
      counts.failed_on = holder;
    else if (counts.failed_on != holder && !has_crashed)
      counts.failed_on.reset();
    add_to(counts.attempts, counts.crashed_attempts);
  }
  if (!is_long_run(x, run))
    counts.failed_after = std::max(counts.failed_after, time_alive(run));
  counts.pause.reset();
  x.is_triggered = false;
}

void add_success(standing& x, const history_entry& run) {
  auto stays_given_up
    = x.counts.has_given_up && run.is_before_missed_time(x.due);
  clear_failure_record(x);
  x.counts.has_given_up = stays_given_up;
  settle_success(x, run);
}

std::string count_with_noun(std::uint32_t count, const char* noun) {
  return std::to_string(count) + ' ' + noun + (count == 1 ? "" : "s");
}

} // namespace

bool count_run(standing& x, const history_entry& run) {
  // A run's note usually has the unit's standing. Runs outside a pool and runs
  // of earlier versions may lack it, and a crashed run has only the one from
  // its start. In these cases the run's outcome is counted here.
  if (!run.standing && run.next) {
    set_tried_time(x, run.due);
    x.due.owed = run.due;
  }
  auto is_open = std::exchange(x.is_open, false) || !run.standing;
  if (is_success(run.ending)) {
    add_success(x, run);
    return false;
  }
  if (run.ending == run_ending::broken || !run.note.by.empty()) {
    clear_failure_record(x);
    return false;
  }
  if (!is_open) {
    // The run's holder has already counted the failure. But earlier versions do
    // not clear older failures after a long run, so that is done here.
    if (run.rerun && is_long_run(x, run) && !x.counts.has_given_up) {
      x.counts.failures = std::min(x.counts.failures, 1U);
      x.counts.attempts = std::min(x.counts.attempts, 1U);
    }
    return true;
  }
  clear_after_healthy_run(x, run);
  if (!counts_as_failure(run))
    return false;
  add_failure(x, run);
  return true;
}

bool uncount_crash(standing& x, const history_entry& lost) {
  auto& counts = x.counts;
  auto was_failure = std::erase(counts.crashes, lost.number) > 0;
  if (was_failure && counts.failures != 0) {
    --counts.failures;
    if (counts.failures < counts.quarantine_limit) {
      counts.quarantine_limit = 0;
      if (std::exchange(counts.is_quarantined, false))
        counts.has_given_up = counts.had_given_up;
    }
  }
  if (std::erase(counts.crashed_attempts, lost.number) == 0)
    return was_failure;
  if (counts.spent_attempts != 0) {
    counts.attempts = std::exchange(counts.spent_attempts, 0);
    counts.has_given_up = counts.had_given_up;
    if (auto time = lost.scheduled(); time && !is_extra_run(lost))
      reopen(x.due, *time);
  }
  counts.attempts -= std::min(counts.attempts, 1U);
  return true;
}

bool awaits_attempt(const standing& x) {
  if (x.is_triggered)
    return true;
  // Attempts for a later time than the owed one occur after the store's clock
  // has gone back, and are ignored.
  auto is_ahead = x.due.owed && x.due.tried > x.due.owed;
  return x.counts.attempts != 0 && !is_ahead;
}

bool judge_failure(standing& x, history_entry& failed,
                   const failure_policy& policy) {
  auto& counts = x.counts;
  auto& note = failed.note;
  if (policy.quarantine_after != 0 && counts.failures >= policy.quarantine_after
      && !note.is_unstarted) {
    // A quarantine is reported only once, even if a member with a higher limit
    // has run the unit since.
    if (std::exchange(counts.is_quarantined, true)
        || counts.quarantine_limit >= policy.quarantine_after)
      return false;
    counts.quarantine_limit = policy.quarantine_after;
    note.ending = run_ending::quarantined;
    note.detail
      += "; " + count_with_noun(counts.failures, "time") + " in a row";
  } else if (is_extra_run(failed) && counts.attempts != 0) {
    counts.spent_attempts = std::exchange(counts.attempts, 0);
  } else if (policy.attempts != 0 && counts.attempts >= policy.attempts) {
    note.detail
      += "; gave up after " + count_with_noun(counts.attempts, "attempt");
    counts.spent_attempts = std::exchange(counts.attempts, 0);
    if (auto time = failed.scheduled())
      settle_missed(x, *time);
  } else {
    return false;
  }
  counts.had_given_up = std::exchange(counts.has_given_up, true);
  counts.pause.reset();
  return true;
}

bool is_last_attempt(const failure_counts& x, const failure_policy& policy) {
  return x.attempts + 1 == policy.attempts
         || x.failures + 1 == policy.quarantine_after;
}

duration backoff_after(std::uint32_t failures, duration first,
                       const failure_policy& policy) {
  auto most = std::clamp(policy.max_backoff, first, max_duration);
  for (; failures > 1 && first < most; --failures)
    first *= 2;
  return std::min(first, most);
}

std::uint32_t state_digest(const std::optional<std::string>& state) {
  return state && !state->empty()
           ? static_cast<std::uint32_t>(digest_of(*state)) | 2
           : 1;
}

std::uint32_t holder_digest(std::string_view holder_id) {
  return std::max(static_cast<std::uint32_t>(digest_of(holder_id)), 1U);
}

void note_progress(standing& x, std::optional<std::uint32_t> state) {
  if (x.state && x.state != state)
    clear_failures(x.counts);
  x.state.reset();
}

void clear_failures(failure_counts& x) {
  x.failures = 0;
  x.quarantine_limit = 0;
  x.is_quarantined = false;
  x.crashes.clear();
}

void clear_failure_record(standing& x) {
  x.counts = {};
  x.state.reset();
  x.is_triggered = false;
}

} // namespace leasehold::internal

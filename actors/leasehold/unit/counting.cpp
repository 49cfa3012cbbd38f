// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/counting.hpp"

#include "leasehold/support/digest.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

namespace {

constexpr duration least_healthy_run = std::chrono::minutes{10};

/// Whether a run counts as a failure of its unit. A lost lease does not, since
/// an outage is not the unit's fault. Nor does the use of the lease as a plain
/// lock, or a lease that was abandoned with no details (`note`) about the run,
/// since that was given up on purpose.
bool counts_as_failure(const run_record& run) {
  return is_failure(run.ending) && run.ending != run_ending::lost
         && !run.note.is_lock
         && (run.ending != run_ending::failed || run.note != run_note{});
}

/// Whether the run was triggered outside the unit's schedule. Such a run has
/// only one attempt.
bool is_extra_run(const run_note& note) {
  if (!note.standing || note.standing->owed_us == 0)
    return false;
  return is_for_named_time(note)
         || (note.standing->is_triggered
             && note.due_us < note.standing->owed_us);
}

duration time_alive(const run_record& run) {
  return duration{run.seen_us - run.began_us};
}

bool is_long_run(const unit_standing& x, const run_record& run) {
  return x.owed_us == 0 && run.note.next_us == 0 && !run.note.is_overdue
         && time_alive(run) >= std::max(long_run, run.note.rerun);
}

/// If `run` has lasted far longer than the earlier failed runs, this clears
/// their failures, since the cause of those is evidently gone.
void clear_after_healthy_run(unit_standing& x, const run_record& run) {
  if (x.is_quarantined || run.note.is_overdue)
    return;
  if (is_long_run(x, run) && run.note.rerun.count() != 0) {
    // Keep `state` and `is_triggered`, which describe this run and not the
    // earlier failures.
    auto state = x.state;
    auto was_triggered = x.is_triggered;
    clear_failure_record(x);
    x.state = state;
    x.is_triggered = was_triggered;
  } else if (time_alive(run)
             >= std::max(least_healthy_run, 2 * x.failed_after)) {
    clear_failures(x);
  }
}

void add_failure(unit_standing& x, const run_record& run) {
  auto add_to
    = [&run](std::uint32_t& count, std::vector<std::int64_t>& crashes) {
        ++count;
        if (run.ending == run_ending::crashed)
          crashes.push_back(run.number);
        if (crashes.size() > unit_standing::max_crashes)
          crashes.erase(crashes.begin());
      };
  add_to(x.failures, x.crashes);
  if (run.note.attempt != 0 || run.note.next_us != 0) {
    auto holder = holder_digest(run.holder_id);
    // `failed_on` names the holder on which all attempts have failed, or is 0
    // if there were several. A crash on another holder does not reset it, since
    // that crash may turn out to be only a lost lease.
    if (x.attempts == x.crashed_attempts.size())
      x.failed_on = holder;
    else if (x.failed_on != holder && run.ending != run_ending::crashed)
      x.failed_on = 0;
    add_to(x.attempts, x.crashed_attempts);
  }
  if (!is_long_run(x, run))
    x.failed_after = std::max(x.failed_after, time_alive(run));
  x.is_triggered = false;
  x.pause = {};
}

/// Records that a scheduled time needs no further run.
void add_settled(unit_standing& x, std::int64_t due_us) {
  auto& all = x.settled;
  auto pos = std::ranges::find_if(
    all, [due_us](auto& range) { return range.second >= due_us; });
  if (pos == all.end() || pos->first > due_us)
    all.insert(pos, {due_us, due_us});
  if (all.size() > x.max_stretches) {
    all[1].first = all[0].first;
    all.erase(all.begin());
  }
}

void add_success(unit_standing& x, const run_record& run) {
  auto& note = run.note;
  auto was_given_up = x.has_given_up;
  clear_failure_record(x);
  x.is_named = false;
  if (x.owed_us == 0)
    x.tried_us = 0;
  // A success for a time that an operator has named does not make up for a
  // later due time that was missed.
  if (is_for_named_time(note) && note.due_us < x.missed_us)
    x.has_given_up = was_given_up;
  else
    x.missed_us = 0;
  if (note.next_us != 0)
    settle(x, note.due_us, note.next_us);
  else if (auto time_us = note.due_us != 0 ? note.due_us : run.began_us;
           x.owed_us != 0
           && (note.due_us == x.owed_us
               || (note.attempt == 0 && x.owed_us <= time_us
                   && time_us <= run.began_us)))
    x.covered_us = std::max(x.covered_us, time_us);
  // A skipped time comes again if the store's clock goes back, unless it was
  // made up. Times before the first range never do.
  else if (note.due_us < x.owed_us && !x.settled.empty()
           && x.settled.front().first < note.due_us)
    add_settled(x, note.due_us);
}

/// Makes the scheduled time of a run pending again, after `settle` had recorded
/// that it needs no further run.
void reopen(unit_standing& x, const run_note& note) {
  constexpr duration tick = std::chrono::seconds{1};
  x.owed_us = note.due_us;
  for (auto [first, last] : std::exchange(x.settled, {})) {
    if (first < note.due_us)
      x.settled.emplace_back(
        first, std::min<std::int64_t>(last, note.due_us - tick.count()));
    if (last >= note.next_us)
      x.settled.emplace_back(std::max(first, note.next_us), last);
  }
}

} // namespace

bool count_run(unit_standing& x, const run_record& run) {
  auto& note = run.note;
  // A run's note, which is stored in the history, usually has the unit's
  // failure counts (`standing`). Runs outside a pool and runs of earlier
  // versions may lack them, and a crashed run has only the counts from its
  // start. In these cases the run's outcome is counted here.
  if (!note.standing && note.next_us != 0) {
    set_tried_time(x, note.due_us);
    x.owed_us = note.due_us;
  }
  auto is_open = std::exchange(x.is_open, false) || !note.standing;
  if (is_success(run.ending)) {
    add_success(x, run);
    return false;
  }
  if (run.ending == run_ending::broken || !note.by.empty()) {
    clear_failure_record(x);
    return false;
  }
  if (!is_open) {
    // The run's holder has already counted the failure. But earlier versions do
    // not clear older failures after a long run, so that is done here.
    if (is_long_run(x, run) && !x.has_given_up && note.rerun.count() != 0) {
      x.failures = std::min(x.failures, 1u);
      x.attempts = std::min(x.attempts, 1u);
    }
    return true;
  }
  clear_after_healthy_run(x, run);
  if (!counts_as_failure(run))
    return false;
  add_failure(x, run);
  return true;
}

bool uncount_crash(unit_standing& x, const run_record& lost) {
  auto was_failure = std::erase(x.crashes, lost.number) > 0;
  if (was_failure && x.failures != 0 && --x.failures < x.quarantine_limit) {
    x.quarantine_limit = 0;
    if (std::exchange(x.is_quarantined, false))
      x.has_given_up = x.had_given_up;
  }
  if (std::erase(x.crashed_attempts, lost.number) == 0)
    return was_failure;
  if (x.spent_attempts != 0) {
    x.attempts = std::exchange(x.spent_attempts, 0);
    x.has_given_up = x.had_given_up;
    if (lost.note.next_us != 0 && !is_extra_run(lost.note))
      reopen(x, lost.note);
  }
  x.attempts -= std::min(x.attempts, 1u);
  return true;
}

bool judge_failure(unit_standing& x, run_note& failure,
                   const failure_policy& policy) {
  auto counted = [](std::uint32_t count, const char* word) {
    return std::to_string(count) + word + (count == 1 ? "" : "s");
  };
  if (policy.quarantine_after != 0 && x.failures >= policy.quarantine_after
      && !failure.is_unstarted) {
    // A quarantine is reported only once, even if a member with a higher limit
    // has run the unit since.
    if (std::exchange(x.is_quarantined, true)
        || x.quarantine_limit >= policy.quarantine_after)
      return false;
    x.quarantine_limit = policy.quarantine_after;
    failure.ending = run_ending::quarantined;
    failure.detail += "; " + counted(x.failures, " time") + " in a row";
  } else if (is_extra_run(failure) && x.attempts != 0) {
    x.spent_attempts = std::exchange(x.attempts, 0);
  } else if (policy.attempts != 0 && x.attempts >= policy.attempts) {
    failure.detail += "; gave up after " + counted(x.attempts, " attempt");
    x.spent_attempts = std::exchange(x.attempts, 0);
    if (failure.next_us != 0)
      settle_missed(x, failure.due_us, failure.next_us);
  } else {
    return false;
  }
  x.had_given_up = std::exchange(x.has_given_up, true);
  x.pause = {};
  return true;
}

bool is_last_attempt(const unit_standing& x, const failure_policy& policy) {
  return x.attempts + 1 == policy.attempts
         || x.failures + 1 == policy.quarantine_after;
}

std::uint32_t state_digest(const std::optional<std::string>& state) {
  return state && !state->empty()
           ? static_cast<std::uint32_t>(internal::digest_of(*state)) | 2
           : 1;
}

std::uint32_t holder_digest(std::string_view holder_id) {
  return std::max(static_cast<std::uint32_t>(internal::digest_of(holder_id)),
                  1u);
}

void note_progress(unit_standing& x, std::uint32_t state) {
  if (auto before = std::exchange(x.state, 0); before != 0 && before != state)
    clear_failures(x);
}

void clear_failures(unit_standing& x) {
  x.failures = x.quarantine_limit = 0;
  x.is_quarantined = false;
  x.crashes.clear();
}

void clear_attempts(unit_standing& x) {
  x.attempts = x.spent_attempts = 0;
  x.crashed_attempts.clear();
}

void clear_schedule(unit_standing& x) {
  x.schedule = x.owed_us = x.covered_us = 0;
  x.settled.clear();
}

void clear_failure_record(unit_standing& x) {
  clear_failures(x);
  clear_attempts(x);
  x.state = x.failed_on = 0;
  x.has_given_up = x.had_given_up = x.is_triggered = false;
  x.pause = x.failed_after = {};
}

void turn_to(unit_standing& x, std::int64_t due_us) {
  if (x.tried_us != due_us)
    clear_attempts(x);
}

void set_tried_time(unit_standing& x, std::int64_t due_us) {
  turn_to(x, due_us);
  x.tried_us = due_us;
}

void set_owed_time(unit_standing& x, std::int64_t due_us) {
  // Attempts that were used up stay on record, for `uncount_crash`.
  if (x.owed_us != due_us && x.attempts != 0)
    turn_to(x, due_us);
  x.owed_us = due_us;
}

void set_named_time(unit_standing& x, std::int64_t due_us, bool is_undone) {
  if (is_undone && x.tried_us > due_us && x.is_named) {
    x.missed_us = std::max(x.missed_us, x.tried_us);
    x.has_given_up = true;
  }
  set_tried_time(x, due_us);
  x.is_named = true;
}

void settle(unit_standing& x, std::int64_t due_us, std::int64_t next_us) {
  set_owed_time(x, next_us);
  auto& all = x.settled;
  // `settled` holds the ranges of scheduled times that need no further run.
  // Drop those that were recorded while the clock was far ahead, since they
  // must run when they really come. But if most of the recorded time lies that
  // far ahead, the clock is more likely behind now, so keep them.
  auto is_far = [due_us](auto& range) {
    return duration{range.first - due_us} > std::chrono::days{30};
  };
  duration near{0};
  duration far{0};
  for (auto& range : all)
    (is_far(range) ? far : near) += duration{range.second - range.first};
  if (near >= far)
    std::erase_if(all, is_far);
  add_settled(x, due_us);
}

void settle_missed(unit_standing& x, std::int64_t due_us,
                   std::int64_t next_us) {
  settle(x, due_us, next_us);
  x.missed_us = due_us;
}

duration backoff_after(std::uint32_t failures, duration first,
                       const failure_policy& policy) {
  auto most = std::clamp(policy.max_backoff, first, internal::max_duration);
  for (; failures > 1 && first < most; --failures)
    first *= 2;
  return std::min(first, most);
}

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
//
// The steps of `plan_run` that follow from failures: whether the unit is given
// up, how long it backs off, and which member tries it next.
#include "leasehold/unit/plan_draft.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

/// How long a member that may be at fault leaves a unit's last attempt to the
/// other members.
constexpr duration last_attempt_wait = std::chrono::minutes{10};

/// How long after its backoff a member leaves a unit to the others, if the unit
/// has failed on it twice.
constexpr duration offer_time = std::chrono::seconds{5};

/// The policy by which the run `failed` is judged. Once the next scheduled run
/// is due, the unit is given up if it has as many failures in a row as the
/// policy allows attempts. Attempts are counted anew for each scheduled run, so
/// a unit whose backoff outlasts its interval would otherwise never be given
/// up. With `missed: all`, the unit stays at its time, and so its attempts do.
failure_policy policy_after(const plan_draft& plan,
                            const history_entry& failed) {
  const auto& x = plan.standing;
  auto policy = plan.rules.policy;
  auto is_next_due = failed.next && plan.facts.now - x.due.offset >= failed.next
                     && plan.rules.pool.missed != fleet::missed_mode::all;
  if (is_next_due && x.counts.failures >= policy.attempts)
    policy.attempts = std::min(policy.attempts, x.counts.attempts);
  return policy;
}

/// Whether to wait before giving up after a crash. A holder that was cut off
/// seems to have crashed, until it reaches the store again and reports the
/// loss.
bool awaits_loss_report(const plan_draft& plan, const history_entry& failed) {
  const auto& facts = plan.facts;
  auto would_miss = plan.rules.pool.missed == fleet::missed_mode::skip
                    && failed.next && facts.now >= failed.next;
  if (!includes_crashes(plan.standing.counts) || would_miss)
    return false;
  auto from = std::max(facts.reachable_since,
                       facts.past.crashed.value_or(facts.reachable_since));
  return plan.is_within(plan.rules.report_time, from);
}

/// Whether the unit keeps failing on this member, and another should run it.
/// After another member's failure, that has to be one with a better record.
bool lets_others_go_first(const plan_draft& plan) {
  const auto& facts = plan.facts;
  auto own_id = plan.rules.holder_id;
  if (!facts.has_other_member || plan.rules.head_start <= duration::zero()
      || !facts.past.has_failed_twice_on(own_id))
    return false;
  return facts.past.failed_on.back() == own_id || facts.has_sounder_peer;
}

/// When the pause after the last failure ends, if there is one.
std::optional<store_time> retry_time(const plan_draft& plan) {
  const auto& rules = plan.rules;
  const auto& facts = plan.facts;
  const auto& last = facts.past.last;
  if (!last || !facts.past.failed)
    return std::nullopt;
  auto failures = plan.standing.counts.failures;
  auto pause = backoff_after(failures, rules.backoff, rules.policy);
  if (plan.has_ended_round)
    pause
      = rules.pool.schedule ? duration::zero() : std::max(pause, rules.rerun);
  else if (last->ending == run_ending::crashed && failures <= 1)
    // A first crash is more likely the fault of a machine than of the unit, so
    // there is no backoff.
    return std::nullopt;
  auto is_own = last->holder_id == rules.holder_id;
  if (!lets_others_go_first(plan))
    return end_of_pause(*facts.past.failed,
                        is_own ? pause + rules.head_start : pause, facts.now);
  // The others get their chance only when the lease is free, and that of work
  // which has thrown must lapse first. After another member's failure, this one
  // comes just behind that member's own retry.
  auto lead = is_own ? std::max(rules.head_start, offer_time)
                     : rules.head_start + rules.pool.poll;
  auto end = end_of_pause(*facts.past.failed, pause + lead, facts.now);
  if (last->ended)
    return later_of(end, end_of_pause(*last->ended, lead, facts.now));
  return facts.expires ? later_of(end, *facts.expires + lead) : end;
}

/// Whether a failure of the planned run would give the unit up.
bool is_last_chance(const plan_draft& plan) {
  const auto& x = plan.standing;
  auto is_outside_schedule
    = x.due.owed && (x.due.is_named || plan.due < x.due.owed);
  if (plan.is_forced() && is_outside_schedule)
    return true;
  return is_last_attempt(plan.facts.has_trigger ? failure_counts{} : x.counts,
                         plan.rules.policy);
}

/// Whether this member leaves the unit's last attempt to the others. The
/// failures may be this member's fault, so it must not be the one to give the
/// unit up.
bool leaves_attempt_to_others(const plan_draft& plan) {
  const auto& facts = plan.facts;
  const auto& counts = plan.standing.counts;
  if (!facts.has_other_member || !is_last_chance(plan))
    return false;
  auto from = facts.own_failure;
  auto has_failed_here
    = counts.attempts != 0
      && counts.failed_on == holder_digest(plan.rules.holder_id);
  if (has_failed_here && !plan.is_forced())
    from = std::max({from, retry_time(plan), facts.past.seen});
  if (!from)
    return false;
  // Wait at most half the time to the deadline, since an attempt on this member
  // is better than none.
  auto time = last_attempt_wait;
  if (plan.deadline)
    time = std::min(time, (*plan.deadline - *from) / 2);
  return plan.is_within(time, *from);
}

bool is_last_run_own(const plan_draft& plan) {
  const auto& last = plan.facts.past.last;
  return last && last->holder_id == plan.rules.holder_id;
}

/// Whether a failed unit is retried even beyond the pool's share. Once a unit
/// keeps failing somewhere, the pauses decide who is next, and not the shares.
bool is_urgent_retry(const plan_draft& plan) {
  const auto& past = plan.facts.past;
  if (!past.last || past.last->ending != run_ending::failed)
    return false;
  return !is_last_run_own(plan)
         || (past.has_failed_twice_anywhere() && !plan.has_ended_round);
}

void start_planned_run(plan_draft& plan) {
  auto& x = plan.standing;
  plan.out.act = next_run::action::run;
  if (plan.deadline && plan.deadline >= plan.facts.now)
    plan.out.until = *plan.deadline + duration{1};
  plan.out.is_urgent = plan.is_forced() || is_urgent_retry(plan);
  if (plan.facts.has_trigger || x.counts.attempts == 0)
    clear_attempts(x.counts);
  if (plan.facts.has_trigger) {
    clear_failures(x.counts);
    x.is_triggered = true;
  }
}

} // namespace

step_result apply_failure_policy(plan_draft& plan) {
  const auto& facts = plan.facts;
  auto& x = plan.standing;
  if (x.state && x.counts.failures != 0 && !facts.state) {
    // Whether the last run has made progress shows only in the checkpoint,
    // which comes with a grant. So acquire the lease, and decide then.
    plan.out.act = next_run::action::run;
    return step_result::decided;
  }
  note_progress(x, facts.state);
  if (auto limit = plan.rules.policy.quarantine_after;
      limit == 0 || x.counts.failures < limit)
    x.counts.is_quarantined = false;
  if (plan.is_forced())
    return step_result::go_on;
  if (facts.past.last && facts.past.failed) {
    auto failed = plan.last_run();
    if (judge_failure(x, failed, policy_after(plan, failed)))
      return awaits_loss_report(plan, failed) ? plan.wait_for_change()
                                              : plan.give_up(failed);
  }
  plan.out.is_quarantined = x.counts.is_quarantined;
  return x.counts.is_quarantined ? plan.wait_for_change() : step_result::go_on;
}

void start_or_back_off(plan_draft& plan) {
  // The extra microsecond allows for our clock and the store's being rounded
  // differently.
  auto until = retry_time(plan);
  if (until && until > plan.facts.now + duration{1} && !plan.is_forced()) {
    // Ask early, so that the others know when the backoff ends.
    if (is_last_run_own(plan) && lets_others_go_first(plan))
      plan.out.offered = *until - 2 * offer_time;
    plan.wait(until, true);
  } else if (leaves_attempt_to_others(plan)) {
    plan.wait_for_change();
  } else {
    start_planned_run(plan);
  }
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/runner/start_plan.hpp"

#include "leasehold/fleet/lateness.hpp"
#include "leasehold/fleet/removal.hpp"
#include "leasehold/fleet/standing.hpp"
#include "leasehold/schedule/due_text.hpp"

namespace leasehold::internal {

namespace {

fleet::veto refuse_named_time(const run_work& call, const slot_asks& grant,
                              bool runs_again, const backend::listing& got) {
  // Only the unit's history shows whether this due time has been run already. A
  // store without a history forgets each run when the next one begins.
  if (got.rows.empty() || !got.rows.front().history
      || (!grant.is_new && lines_of(got.rows.front(), got.now_us).size() < 2))
    return {ec::invalid_argument,
            "a due time needs the history of " + printable(call.work_id)
              + ", which the store has not kept; apply its schema, leave "
                "history= at 2 or more, and run it once without a due time"};
  if (runs_again)
    return {};
  return fleet::refuse_if_done(got.rows.front(), call.due_us, got.now_us);
}

std::string warn_of_old_state(const run_work& call, const slot_start& start,
                              const fleet::unit_past& past,
                              std::int64_t now_us) {
  auto title = printable(call.work_id);
  if (past.unfinished_us == 0)
    return {};
  if (start.has_spent_state)
    return title + " discards the unfinished checkpoint of "
           + due_text(start.note.discarded_us);
  if (call.due_us != 0 || call.at_most_every <= duration::zero()
      || duration{now_us - past.unfinished_us} < call.at_most_every)
    return {};
  return title + " resumes the checkpoint of a run that began at "
         + due_text(past.unfinished_us) + ", more than "
         + format_duration(call.at_most_every)
         + " ago; to start each period anew, name its time with --due, or "
           "`due` in code";
}

} // namespace

start_plan plan_start(const run_work& call, const slot_asks& grant, bool afresh,
                      const run_policy& policy, const backend::listing& got) {
  start_plan result{{grant.number}};
  if (is_outage(got.code))
    result.refusal = {got.code, got.detail};
  else if (call.due_us != 0)
    result.refusal = refuse_named_time(call, grant, policy.runs_again, got);
  if (result.refusal.code != ec::none || got.rows.empty())
    return result;
  auto& start = result.start;
  auto past = fleet::past_of(got.rows.front(), got.now_us);
  auto& standing = past.standing;
  // The schedule of a removed unit must not outlast the mark of its removal.
  if (fleet::list_status_of(lines_of(got.rows.front(), got.now_us)).is_removed)
    fleet::clear_schedule(standing);
  fleet::note_progress(standing, grant.state);
  start.note.discarded_us = past.time_of_state();
  if (call.due_us != 0) {
    start.has_spent_state = afresh
                            && (standing.tried_us != call.due_us
                                || (policy.runs_again && past.has_spent_state));
    fleet::set_named_time(standing, start.note.due_us = call.due_us,
                          past.is_left_undone());
    // `is_named` says that the caller chose this due time. It stays false if a
    // pool has to run that time anyway (`owed_us`), so that the count of
    // attempts for that time is kept.
    standing.is_named = call.due_us != standing.owed_us;
    // Make-ups must not push a cron job's limit out of its history.
    if (auto& last = past.last;
        last && last->note.attempt == 0
        && fleet::is_old_night(call.due_us, got.now_us, last->note.late_after))
      start.note.late_after = last->note.late_after;
  } else {
    start.has_spent_state
      = afresh
        && (fleet::catch_up_due_time(past, got.now_us) || past.has_spent_state);
    // This caller has given no due time. If the run resumes the checkpoint of a
    // run whose caller did give one, it counts as a run for that due time.
    if (afresh && standing.is_named && !start.has_spent_state)
      start.note.due_us = past.due_of_state();
  }
  if (afresh)
    result.warning = warn_of_old_state(call, start, past, got.now_us);
  start.note.standing = std::move(standing);
  start.found = std::move(past.found);
  return result;
}

} // namespace leasehold::internal

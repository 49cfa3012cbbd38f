// SPDX-License-Identifier: Apache-2.0
#include "leasehold/runner/start_plan.hpp"

#include "leasehold/schedule/due_text.hpp"
#include "leasehold/schedule/period.hpp"
#include "leasehold/unit/lateness.hpp"
#include "leasehold/unit/old_state.hpp"
#include "leasehold/unit/past.hpp"
#include "leasehold/unit/removal.hpp"

namespace leasehold::internal {

namespace {

/// A period is not `done` for a caller whose clock is `lag` behind the store's,
/// if the next one had begun there. A scheduler on another machine may have
/// meant that one.
fleet::veto unless_clock_is_slow(fleet::veto done, const run_work& call,
                                 std::int64_t called_us, duration lag) {
  if (done.code != ec::not_due || call.every.empty() || lag <= tolerated_skew)
    return done;
  auto present = period_at(call.every, called_us + lag.count());
  if (!present || present->due_us == call.due_us)
    return done;
  return {ec::config_invalid,
          printable(call.work_id) + " is done for " + due_text(call.due_us)
            + ", but this machine's clock is "
            + format_duration(std::chrono::round<std::chrono::seconds>(lag))
            + " behind the store's, by which it is due for "
            + due_text(present->due_us)
            + "; correct the clock that is wrong, or name the time with due"};
}

} // namespace

start_plan plan_start(const run_work& call, const slot_asks& grant,
                      const run_terms& terms, const run_policy& policy,
                      const backend::listing& got, std::int64_t own_us) {
  if (is_outage(got.code) || got.also == ec::schema_outdated)
    return {{grant.number}, {got.code, got.detail}};
  backend::row none;
  none.work_id = call.work_id;
  const auto& record = got.rows.empty() ? none : got.rows.front();
  auto past = got.rows.empty() ? fleet::unit_past{}
                               : fleet::past_of(record, got.now_us);
  // The call is in the past, even if the clock has been set back since.
  const duration lag{got.now_us - std::max(own_us, terms.called_us)};
  if (call.due_us != 0 && (!policy.runs_again || !past.ledger))
    if (auto why = fleet::refuse_if_done(record, past, call.due_us, got.now_us);
        why.code != ec::none)
      return {{grant.number},
              unless_clock_is_slow(std::move(why), call, terms.called_us, lag)};
  if (got.rows.empty())
    return {{grant.number}};
  run_note note;
  auto& standing = past.standing;
  // The schedule of a removed unit must not outlast the mark of its removal.
  if (fleet::list_status_of(lines_of(record, got.now_us)).is_removed)
    fleet::clear_schedule(standing);
  fleet::note_progress(standing, grant.state);
  if (call.due_us != 0) {
    fleet::set_named_time(standing, note.due_us = call.due_us,
                          past.is_left_undone());
    // `is_named` says that the caller chose this due time. It stays false if a
    // pool has to run that time anyway (`owed_us`), so that the count of
    // attempts for that time is kept.
    standing.is_named = call.due_us != standing.owed_us;
    // Make-ups must not push a cron job's limit out of its history.
    if (auto& last = past.last;
        last && last->note.attempt == 0
        && fleet::is_old_night(call.due_us, got.now_us, last->note.late_after))
      note.late_after = last->note.late_after;
  } else if (terms.afresh != false
             && fleet::catch_up_due_time(past, got.now_us)) {
    past.round_us = std::max(past.round_us, standing.tried_us);
  }
  const state_case old{
    past.ledger ? past.ledger->origin : fleet::state_origin{}, call.due_us,
    past.round_us, call.at_most_every, got.now_us};
  auto use = use_of(kind_of(old), terms);
  // A run without a due time that resumes the checkpoint of a named time is a
  // run for that time.
  if (call.due_us == 0 && terms.afresh != false && use == state_use::resume
      && (standing.is_named || standing.owed_us == 0))
    note.due_us = past.due_of_state();
  start_plan result;
  if (past.unfinished_us != 0 && use == state_use::clear)
    result.warning = printable(call.work_id)
                     + " discards the unfinished checkpoint of "
                     + due_text(time_of(old.origin));
  note.standing = std::move(standing);
  result.start = start_after(std::move(past), grant.number, got.now_us);
  result.start.note = std::move(note);
  return result;
}

} // namespace leasehold::internal

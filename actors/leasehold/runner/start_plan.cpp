// SPDX-License-Identifier: Apache-2.0
#include "leasehold/runner/start_plan.hpp"

#include "leasehold/schedule/due_text.hpp"
#include "leasehold/schedule/period.hpp"
#include "leasehold/unit/done.hpp"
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
  auto now = to_time(got.now_us);
  auto due = time_if_set(call.due_us);
  auto past = got.rows.empty() ? unit_past{} : past_of(record, now);
  // The call is in the past, even if the clock has been set back since.
  const duration lag{got.now_us - std::max(own_us, terms.called_us)};
  if (due && (!policy.runs_again || !past.ledger))
    if (auto open = refuse_if_done(record, past, *due, now); !open)
      return {{grant.number},
              unless_clock_is_slow({open.error().code, open.error().detail},
                                   call, terms.called_us, lag)};
  if (got.rows.empty())
    return {{grant.number}};
  run_note note;
  auto& standing = past.standing;
  // The schedule of a removed unit must not outlast the mark of its removal.
  if (list_status_of(record, now).is_removed)
    clear_schedule(standing.due);
  note_progress(standing, if_set(grant.state));
  if (due) {
    note.due_us = call.due_us;
    set_named_time(standing, *due, is_left_undone(past));
    // `is_named` says that the caller chose this due time. It stays false if a
    // pool has to run that time anyway (`owed`), so that the count of
    // attempts for that time is kept.
    standing.due.is_named = due != standing.due.owed;
    // Make-ups must not push a cron job's limit out of its history.
    if (auto& last = past.last;
        last && last->note.attempt == 0
        && is_old_night(*due, now, last->note.late_after))
      note.late_after = last->note.late_after;
  } else if (terms.afresh != false && catch_up_due_time(past, now)) {
    past.round_ended = later_of(past.round_ended, standing.due.tried);
  }
  const state_case old{past.ledger ? past.ledger->origin : state_origin{}, due,
                       past.round_ended, call.at_most_every, now};
  auto use = use_of(kind_of(old), terms);
  // A run without a due time that resumes the checkpoint of a named time is a
  // run for that time.
  if (call.due_us == 0 && terms.afresh != false && use == state_use::resume
      && (standing.due.is_named || !standing.due.owed))
    note.due_us = to_us(past.due_of_state());
  start_plan result;
  if (past.unfinished_since && use == state_use::clear)
    result.warning = printable(call.work_id)
                     + " discards the unfinished checkpoint of "
                     + due_text(to_us(time_of(old.origin)));
  note.standing = to_public(standing);
  result.start = start_after(std::move(past), grant.number, now);
  result.start.note = std::move(note);
  return result;
}

} // namespace leasehold::internal

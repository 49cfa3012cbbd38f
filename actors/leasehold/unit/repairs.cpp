// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/repairs.hpp"

#include "leasehold/schedule/due_text.hpp"
#include "leasehold/unit/done.hpp"
#include "leasehold/unit/ledger_repair.hpp"
#include "leasehold/unit/untold_drops.hpp"

namespace leasehold::internal {

bool has_open_run(const unit_past& past) {
  if (!past.last)
    return false;
  return !past.last->ended || awaits_attempt(past.standing)
         || owes_tried_time(past.standing.due);
}

bool is_run_by_calls(const unit_past& past) {
  const auto& last = past.last;
  if (!past.ledger
      || (last && (last->note.attempt != 0 || last->next || last->rerun)))
    return false;
  return !past.ledger->calendar.empty()
         || !past.ledger->origin.calendar.empty();
}

bool has_open_call(const unit_past& past) {
  if (!past.ledger)
    return false;
  auto time = past.ledger->unfinished_time();
  return is_left_undone(past) || (time && time != past.ledger->cancelled);
}

standing standing_after_cancel(const unit_past& past) {
  auto x = past.standing;
  if (owes_tried_time(x.due)) {
    auto time = past.last.and_then(&history_entry::scheduled);
    if (time && time->due == x.due.tried) {
      settle_missed(x, *time);
    } else {
      // To move the schedule past the cancelled time, the next scheduled time
      // is needed, which only a pool knows. So just record this time as missed,
      // and let the pool move on.
      x.due.missed = x.due.tried;
      x.due.covered = x.due.tried;
    }
  }
  if (!x.counts.is_quarantined)
    clear_failures(x.counts);
  clear_attempts(x.counts);
  x.counts.pause.reset();
  x.is_triggered = false;
  x.state.reset();
  return x;
}

bool has_settled_future(const due_times& x, store_time now) {
  return !x.settled.empty() && x.settled.back().last > now;
}

std::optional<standing> standing_after_reset(const unit_past& past,
                                             store_time now) {
  auto x = past.standing;
  auto has_failed
    = x.counts.failures != 0 || x.counts.has_given_up || past.failed;
  auto is_ahead = has_settled_future(x.due, now);
  if (!has_failed && !is_ahead)
    return std::nullopt;
  clear_failure_record(x);
  if (is_ahead)
    x.due.settled.clear();
  return x;
}

unit_ledger ledger_after_reset(unit_ledger x, const backend::row& record,
                               const unit_past& past, store_time now) {
  if (x.is_damaged())
    x = rebuilt_ledger(std::move(x), history_of(record, now), now);
  return without_future_times(std::move(x), past.standing.due, now);
}

bool needs_reset(const backend::row& record, const unit_past& past,
                 store_time now) {
  if (standing_after_reset(past, now))
    return true;
  const auto& ledger = past.ledger;
  return ledger
         && (ledger_after_reset(*ledger, record, past, now) != *ledger
             || !untold_drops(shown_history_of(record, now), *ledger).empty());
}

bool shows_retirement(const backend::row& record, store_time now) {
  auto is_unused = record.details.reason == release_reason::unused;
  if (record.exit == exit_mode::retired)
    return true;
  if (record.exit != exit_mode::none && !is_unused)
    return false;
  if (is_unused && record.previous_exit == exit_mode::retired)
    return true;
  auto runs = shown_history_of(record, now);
  return !runs.empty() && runs.front().ending == run_ending::retired;
}

fallible<> refuse_for_other_time(const std::string& title,
                                 const unit_past& past, bool may_discard,
                                 store_time due) {
  const auto& x = past.standing;
  auto own = past.due_of_state();
  if ((own ? own : x.due.tried) == due || !past.last)
    return {};
  const auto& last = *past.last;
  auto other = last.due ? " for " + due_text(*last.due) : "";
  if (!last.ended)
    return fail_with(ec::lease_held,
                     title + " is running" + other
                       + "; try again later, or wait for that run with "
                         "a longer --start-within");
  if (may_discard)
    return {};
  if (past.unfinished_since)
    return fail_with(
      ec::invalid_argument,
      title + " has the unfinished checkpoint of "
        + due_text(own.value_or(*past.unfinished_since))
        + "; finish that run with trigger"
        + (own ? " --due " + due_text(*own) : "") + ", or add --discard"
        + (last.note.is_afresh ? ""
                               : ", which also deletes the progress of all "
                                 "earlier runs, as it does not run afresh"));
  if (awaits_attempt(x) && !x.counts.is_quarantined)
    return fail_with(ec::lease_held,
                     title + " is to be tried again" + other
                       + "; wait for that with a longer --start-within, "
                         "or cancel it");
  return {};
}

} // namespace leasehold::internal

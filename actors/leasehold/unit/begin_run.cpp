// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/begin_run.hpp"

#include "leasehold/backend/due.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/schedule/same_period.hpp"
#include "leasehold/unit/done.hpp"
#include "leasehold/unit/old_state.hpp"

namespace leasehold::internal {

namespace {

state_case case_of(const run_spec& spec, const planned_run& plan) {
  state_case result{.due = time_if_set(plan.note.due_us),
                    .min_gap = spec.min_gap(),
                    .now = plan.now};
  if (plan.past)
    result.round_ended = plan.past->round_ended;
  if (plan.past && plan.past->ledger)
    result.origin = plan.past->ledger->origin;
  return result;
}

/// A time of another calendar that the planner gives up may be stored as later
/// than the run's date.
state_kind kind_for(const state_case& old, const planned_run& plan) {
  auto kind = kind_of(old);
  auto is_given_up = time_if_set(plan.note.given_up_us) == old.origin.due;
  return kind == state_kind::later && is_given_up ? state_kind::earlier : kind;
}

/// A run without a due time that resumes the checkpoint of a named time is a
/// run for that time, unless a schedule decides its time.
std::optional<store_time> inherited_due(const run_spec& spec,
                                        const planned_run& plan,
                                        const state_origin& from) {
  if (spec.state.resumes_any() || spec.has_schedule() || !plan.past)
    return std::nullopt;
  if (spec.pool)
    return from.due;
  const auto& times = plan.past->standing.due;
  return times.is_named || !times.owed ? plan.past->due_of_state()
                                       : std::nullopt;
}

/// Without a due time, the history tells enough of a run that takes any state,
/// or that has found none and has no gap.
bool needs_no_ledger(const run_spec& spec, const run_beginning& run,
                     const prior& found) {
  if (run.note.due_us != 0 || run.state == run_beginning::state_step::clear)
    return false;
  return spec.state.resumes_any() || (!found.state && !spec.min_gap());
}

/// The calendar that the time of a run belongs to, if any is known.
std::optional<calendar> calendar_of_run(const planned_run& plan,
                                        store_time due) {
  if (!plan.past || !plan.past->ledger)
    return calendar_for(plan.times, due);
  const auto& ledger = *plan.past->ledger;
  auto is_begun = ledger.origin.due == due && !ledger.origin.calendar.empty();
  const auto& stored = is_begun || ledger.calendar.empty()
                         ? ledger.origin.calendar
                         : ledger.calendar;
  if (plan.times
      && (is_begun ? plan.times->text() == stored : plan.times->has(due)))
    return plan.times;
  auto known = calendar::from_text(stored);
  return calendar_for(known ? known : plan.times, due);
}

/// The time whose unfinished checkpoint the run clears, if only `again` is to
/// run it from now on. An operator who discards a pool's time for an earlier
/// one has chosen that it starts anew.
std::optional<store_time> dropped_time(const unit_past& past,
                                       const run_beginning& run) {
  auto time = past.due_of_state();
  auto due = time_if_set(run.note.due_us);
  auto starts_anew = past.standing.due.owed && due && time > due;
  auto clears = run.state == run_beginning::state_step::clear;
  return clears && time != due && !starts_anew ? time : std::nullopt;
}

/// The time of the planner's calendar that is still to come for the work of the
/// checkpoint, if that was begun under another calendar.
std::optional<store_time> time_of_same_work(const planned_run& plan,
                                            const state_origin& from,
                                            store_time due) {
  auto former = calendar::from_text(from.calendar);
  if (!former || !from.due || !plan.times)
    return std::nullopt;
  auto time = same_period{*former, *from.due, *plan.times}.time_in_it();
  return time > due ? time : std::nullopt;
}

/// The time whose checkpoint the last holder has cleared just before it died,
/// so that no note tells of it.
std::optional<store_time> untold_discard(const planned_run& plan,
                                         std::optional<store_time> due) {
  if (!plan.past || !plan.past->ledger)
    return std::nullopt;
  auto time = plan.past->ledger->unfinished_time();
  return time && time != due && is_dropped(*plan.past, *time) ? time
                                                              : std::nullopt;
}

/// A ledger keeps only the zone of its newest calendar. So when it gives up the
/// calendar `former`, the times that were run ahead of their turn become those
/// of the new one.
void carry_over_later_times(unit_ledger& ledger, const std::string& former) {
  constexpr int most_times = 100;
  auto before = calendar::from_text(former);
  auto after = calendar::from_text(ledger.calendar);
  if (!before || !after || !ledger.owed || before->has_same_times(*after))
    return;
  for (auto* all : {&ledger.done, &ledger.dropped}) {
    std::vector<store_time> later;
    for (auto time = all->last_until(store_time::max());
         time && time > ledger.owed && std::ssize(later) < most_times;
         time = all->last_until(*time - duration{1}))
      if (before->has(*time))
        later.push_back(*time);
    for (auto time : later)
      all->erase({time, time});
    for (auto time : later)
      all->insert(
        same_period{*before, time, *after}.time_in_it().value_or(time));
  }
}

/// `from` is the run that the checkpoint is from, once this one has begun.
void set_ledgers(run_beginning& run, const run_spec& spec,
                 const planned_run& plan, const granted_run& grant,
                 const state_origin& from) {
  const auto& past = *plan.past;
  if (!past.ledger)
    return;
  auto ledger = *past.ledger;
  if (auto time = dropped_time(past, run)) {
    ledger.dropped.insert(*time);
    if (auto same
        = time_of_same_work(plan, ledger.origin, to_time(run.note.due_us)))
      ledger.dropped.insert(*same);
    run.ledger_before_clearing = encode_ledger(ledger);
  }
  if (plan.owed)
    ledger.owed = plan.owed;
  if (needs_no_ledger(spec, run, grant.found)) {
    if (!past.is_ledger_outdated)
      return;
    // The ledger leaves this run to the history, by not covering its token.
    ledger.begin(grant.tok.number() - 1, {});
    run.ledger = encode_ledger(std::move(ledger));
    return;
  }
  ledger.begin(grant.tok.number(), from);
  run.ledger = encode_ledger(ledger);
  ledger.succeed(spec.state.resumes_any() ? time_if_set(run.note.due_us)
                                          : from.due,
                 !spec.state.is_afresh());
  if (ledger.calendar != past.ledger->calendar)
    carry_over_later_times(ledger, past.ledger->calendar);
  run.ledger_after_success = encode_ledger(std::move(ledger));
}

/// The standing from before the run: the planner's, or else the holder's own.
unit_standing standing_before(const run_note& note, const granted_run& grant) {
  if (note.standing)
    return *note.standing;
  if (grant.after_failure == nullptr || follows_success(grant.found))
    return {};
  auto own = to_standing(*grant.after_failure);
  set_tried_time(own, time_if_set(note.due_us));
  return to_public(own);
}

/// Whether a later holder needs the standing, to count a crash of this run.
bool must_note_standing(const unit_standing& before, const run_spec& spec,
                        const granted_run& grant, bool has_state) {
  if (before != unit_standing{})
    return true;
  if (const auto* policy = grant.policy)
    return policy->attempts != 0 || policy->quarantine_after != 0;
  // An election counts no failures, but the digest shows when it has recovered.
  return !spec.pool && has_state && grant.found.exit == exit_mode::abandoned
         && grant.found.reason == release_reason::none;
}

/// Completes the note, and decides whether it is written before the work.
void set_note(run_beginning& run, const run_spec& spec,
              const granted_run& grant) {
  using enum run_beginning::note_step;
  auto& note = run.note;
  note.is_afresh = spec.state.is_afresh();
  note.every = spec.limits.period.value_or(duration::zero());
  if (spec.pool) {
    note.pool = grant.pool;
    note.late_after = spec.limits.late_after.value_or(duration::zero());
    note.rerun = spec.has_schedule() ? duration::zero() : spec.pool->rerun;
  }
  auto before = standing_before(note, grant);
  note.standing.reset();
  auto has_state
    = grant.found.state && run.state == run_beginning::state_step::keep;
  if (must_note_standing(before, spec, grant, has_state)) {
    note.attempt = spec.pool ? before.attempts + 1 : 0;
    before.is_open = true;
    before.state
      = has_state ? state_digest(grant.found.state) : state_digest({});
    note.standing = std::move(before);
  }
  // If the note were lost, a crash would not count as one of a limited number
  // of attempts, or the new checkpoint would seem to belong to an earlier run.
  auto counts_attempts = grant.policy != nullptr && grant.policy->attempts != 0;
  if (counts_attempts || !run.ledger.empty())
    run.write = await;
  else if (note.standing)
    run.write = send;
}

} // namespace

bool follows_success(const prior& found) {
  return found.exit != exit_mode::abandoned && found.exit != exit_mode::expired
         && found.reason == release_reason::none;
}

bool depends_on_past(const run_spec& spec, const prior& found) {
  if (spec.is_lock())
    return false;
  if (!follows_success(found) || spec.named_time() != nullptr)
    return true;
  return !spec.state.resumes_any() && (found.state || spec.min_gap());
}

fallible<run_beginning> begin_run(const run_spec& spec, planned_run plan,
                                  const granted_run& grant) {
  using enum run_beginning::state_step;
  const auto& found = grant.found;
  // Only the history knows of a retirement if a dry run of an earlier version
  // has crashed since.
  if (spec.skips_retired() && found.exit == exit_mode::retired)
    return fail_with(ec::retire, {});
  auto old = case_of(spec, plan);
  old.origin.is_finished |= is_success(found.exit, found.reason);
  auto kind = kind_for(old, plan);
  auto use = !found.state || plan.discards_state ? state_use::clear
                                                 : use_of(kind, spec.state);
  if (use == state_use::refuse)
    return fail_with(ec::invalid_argument,
                     explain_refusal(grant.tok.work_id(), old, spec));
  auto resumes = use == state_use::resume;
  auto clears = found.state && !resumes;
  auto due
    = old.due || !resumes ? old.due : inherited_due(spec, plan, old.origin);
  auto times = due ? calendar_of_run(plan, *due) : std::nullopt;
  std::string date;
  if (due)
    date = date_text(times ? times->date_of(*due)
                           : floor<std::chrono::days>(*due));
  // A dry run gets the due time and the state that a real run would get.
  if (!spec.is<held_as::run>())
    return run_beginning{.state = clears || spec.is_lock() ? hide : keep,
                         .note = {.due_us = to_us(due)},
                         .date = std::move(date)};
  run_beginning run{.state = clears ? clear : keep,
                    .note = std::move(plan.note),
                    .date = std::move(date),
                    .then = plan.then};
  run.note.due_us = to_us(due);
  run.note.discarded_us
    = clears ? to_us(time_of(old.origin)) : to_us(untold_discard(plan, due));
  if (plan.past) {
    auto from
      = resumes && kind == state_kind::own ? old.origin : state_origin{};
    if (times && (plan.owed || run.note.next_us != 0))
      from.calendar = times->text();
    from.due = due ? due : from.due;
    from.since = from.since ? from.since : plan.now;
    set_ledgers(run, spec, plan, grant, from);
  }
  set_note(run, spec, grant);
  return run;
}

std::string unfinished_warning(const run_spec& spec, const planned_run& plan,
                               std::string_view work_id) {
  auto title = (spec.is_dry_run() ? "a real run of " : "") + printable(work_id);
  auto old = case_of(spec, plan);
  auto given_up = time_if_set(plan.note.given_up_us);
  auto use = plan.past && plan.past->unfinished_since
               ? use_of(kind_for(old, plan), spec.state)
               : state_use::resume;
  if (use == state_use::clear)
    return title + " discards the unfinished checkpoint of "
           + due_text(to_us(time_of(old.origin)))
           + (given_up ? ", and gives up that run" : "");
  if (use == state_use::refuse || !given_up)
    return {};
  return title + " gives up the unfinished run for " + night_name(*given_up);
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/begin_run.hpp"

#include "leasehold/backend/due.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/schedule/due_text.hpp"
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

/// `from` is the run that the checkpoint is from, once this one has begun.
void set_ledgers(run_beginning& run, const run_spec& spec,
                 const unit_past& past, const granted_run& grant,
                 const state_origin& from) {
  if (!past.ledger)
    return;
  auto ledger = *past.ledger;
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
  auto kind = kind_of(old);
  auto use = !found.state || plan.discards_state ? state_use::clear
                                                 : use_of(kind, spec.state);
  if (use == state_use::refuse)
    return fail_with(ec::invalid_argument,
                     explain_refusal(grant.tok.work_id(), old, spec));
  auto resumes = use == state_use::resume;
  auto clears = found.state && !resumes;
  auto due
    = old.due || !resumes ? old.due : inherited_due(spec, plan, old.origin);
  // A dry run gets the due time and the state that a real run would get.
  if (!spec.is<held_as::run>())
    return run_beginning{clears || spec.is_lock() ? hide : keep,
                         {.due_us = to_us(due)}};
  run_beginning run{clears ? clear : keep, std::move(plan.note)};
  run.note.due_us = to_us(due);
  run.note.discarded_us = clears ? to_us(time_of(old.origin)) : 0;
  if (plan.past) {
    auto from
      = resumes && kind == state_kind::own ? old.origin : state_origin{};
    from.due = due ? due : from.due;
    from.since = from.since ? from.since : plan.now;
    set_ledgers(run, spec, *plan.past, grant, from);
  }
  set_note(run, spec, grant);
  return run;
}

std::string discard_warning(const run_spec& spec, const planned_run& plan,
                            std::string_view work_id) {
  if (!plan.past || !plan.past->unfinished_since)
    return {};
  auto old = case_of(spec, plan);
  if (use_of(kind_of(old), spec.state) != state_use::clear)
    return {};
  return (spec.is_dry_run() ? "a real run of " : "") + printable(work_id)
         + " discards the unfinished checkpoint of "
         + due_text(to_us(time_of(old.origin)));
}

} // namespace leasehold::internal

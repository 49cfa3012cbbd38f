// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/single_run.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/schedule/period.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/unit/done.hpp"
#include "leasehold/unit/lateness.hpp"
#include "leasehold/unit/removal.hpp"

namespace leasehold::internal {

namespace {

/// A period is not `done` for a caller whose clock is behind the store's, if
/// the next one had begun there. A scheduler on another machine may have meant
/// that one.
failure unless_clock_is_slow(failure done, const run_spec& spec,
                             const single_run_facts& facts) {
  const auto* every = std::get_if<when::each_period>(&spec.when);
  if (done.code != ec::not_due || every == nullptr)
    return done;
  // The call is in the past, even if the clock has been set back since.
  auto lag
    = to_time(facts.got.now_us) - std::max(facts.own_time, every->called);
  if (lag <= tolerated_skew)
    return done;
  auto in_store = period_at(every->expression, to_us(every->called + lag));
  if (!in_store || to_time(in_store->due_us) == every->present.due)
    return done;
  return {
    ec::config_invalid, ec::none,
    formatted("{} is done for {}, but this machine's clock is {} behind "
              "the store's, by which it is due for {}; correct the clock "
              "that is wrong, or name the time with due",
              printable(facts.work_id), due_text(every->present.due),
              format_duration(std::chrono::round<std::chrono::seconds>(lag)),
              due_text(in_store->due_us))};
}

/// Makes `due` the time that the run is for.
void turn_to_named_time(unit_past& past, run_note& note, store_time due,
                        store_time now) {
  note.due_us = to_us(due);
  set_named_time(past.standing, due, is_left_undone(past));
  // A time that a pool has to run anyway does not count as named, so that the
  // count of its attempts is kept.
  past.standing.due.is_named = due != past.standing.due.owed;
  // Make-ups must not push a cron job's limit out of its history.
  if (const auto& last = past.last;
      last && last->note.attempt == 0
      && is_old_night(due, now, last->note.late_after))
    note.late_after = last->note.late_after;
}

} // namespace

backend::due_rule due_rule_of(const run_spec& spec) {
  const auto* once = std::get_if<when::once>(&spec.when);
  return {.since_begin
          = std::min(spec.min_gap().value_or(duration::zero()), max_duration),
          // Any success has begun after the first microsecond.
          .at_us = once != nullptr && !once->again ? 1 : 0};
}

fallible<planned_run> plan_single_run(const run_spec& spec,
                                      const single_run_facts& facts) {
  const auto& got = facts.got;
  if (is_outage(got.code) || got.also == ec::schema_outdated)
    return fail_with(got.code, got.detail);
  backend::row none;
  none.work_id = facts.work_id;
  const auto& record = got.rows.empty() ? none : got.rows.front();
  auto now = to_time(got.now_us);
  auto past = got.rows.empty() ? unit_past{} : past_of(record, now);
  const auto* named = spec.named_time();
  if (named != nullptr && (!named->again || !past.ledger))
    if (auto open = refuse_if_done(record, past, named->due, now); !open)
      return std::unexpected{unless_clock_is_slow(open.error(), spec, facts)};
  if (got.rows.empty())
    return planned_run{};
  // The schedule of a removed unit must not outlast the mark of its removal.
  if (list_status_of(record, now).is_removed)
    clear_schedule(past.standing.due);
  note_progress(past.standing, facts.state);
  planned_run plan{.now = now};
  if (named != nullptr)
    turn_to_named_time(past, plan.note, named->due, now);
  else if (!spec.state.resumes_any() && catch_up_due_time(past, now))
    past.round_ended = later_of(past.round_ended, past.standing.due.tried);
  plan.note.standing = to_public(past.standing);
  plan.past = std::make_shared<unit_past>(std::move(past));
  return plan;
}

} // namespace leasehold::internal

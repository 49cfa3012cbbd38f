// SPDX-License-Identifier: Apache-2.0
#include "leasehold/each/batch_call.hpp"

#include "leasehold/child_worker/child_environment.hpp"
#include "leasehold/each/batch_worker.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/protocol/run_series.hpp"
#include "leasehold/unit/done.hpp"
#include "leasehold/unit/plan_call.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::app {

namespace {

/// The time between two reads of a batch that this process cannot hold.
constexpr duration batch_poll = std::chrono::milliseconds{500};

} // namespace

batch_call::batch_call(std::string work_id, internal::run_spec spec,
                       std::uint64_t digest)
  : work_id_(std::move(work_id)), spec_(std::move(spec)), digest_(digest) {
  // A call that waited in the RUNNER would not learn the times of the holder.
  spec_.wait = {};
  // The limit is that of each line.
  spec_.limits.time.reset();
}

bool batch_call::runs_all_missed() const {
  const auto* period = std::get_if<internal::when::each_period>(&spec_.when);
  return period != nullptr && period->missed == fleet::missed_mode::all;
}

internal::when::each_period* batch_call::offer() {
  return std::get_if<internal::when::each_period>(&spec_.when);
}

backend::list_query batch_call::query() const {
  auto result = internal::past_query(work_id_);
  result.with_state = true;
  return result;
}

batch_call::step batch_call::take_step() {
  if (may_reopen_ == nullptr || !may_reopen_->is_counted)
    return std::exchange(next_, {});
  const auto& round = *std::exchange(may_reopen_, nullptr);
  if (!is_unfinished_ && (round.is_over() || round.is_shared)) {
    is_over_ = true;
    return {};
  }
  // Lines that are new need a record too, in case they are cut short.
  auto again = std::make_shared<internal::run_spec>(spec_);
  if (round.due)
    again->when = internal::when::named_time{.due = *round.due, .again = true};
  else
    again->when = internal::when::once{.again = true};
  is_reopening_ = true;
  return {.ask = std::move(again)};
}

// -- the record ---------------------------------------------------------------

void batch_call::on_record(const backend::listing& got,
                           internal::store_time own_time) {
  if (is_outage(got.code)) {
    next_.read_after = batch_poll;
    return;
  }
  if (got.code != ec::none)
    return end(internal::to_failure(got));
  backend::row none;
  none.work_id = work_id_;
  const auto& record = got.rows.empty() ? none : got.rows.front();
  auto facts = internal::facts_of_call(spec_, record, std::nullopt,
                                       internal::to_time(got.now_us), own_time);
  auto refused = std::exchange(unexplained_, std::nullopt);
  if (auto* period = offer()) {
    period->may_repeat = has_lines(record.state, digest_);
    // The RUNNER would wait for a slow clock too, but keep the new time of the
    // call to itself.
    if (auto until = internal::plan_run(spec_, facts).until) {
      spec_.call_at(*until);
      next_.read_after = std::clamp(*until - own_time, duration::zero(),
                                    internal::tolerated_skew);
      return;
    }
  }
  if (const auto& ledger = facts.past.ledger; ledger && ledger->cancelled)
    for (auto& round : rounds_)
      if (round.due == ledger->cancelled) {
        round.is_cancelled = true;
        round.untried.clear();
        round.held.clear();
      }
  if (!got.rows.empty() && fleet::is_held(record, got.now_us))
    stand_by(facts);
  else if (refused)
    after_refusal(facts, std::move(*refused));
  else
    next_.ask = std::make_shared<internal::run_spec>(spec_);
}

/// Works beside the holder, and reads on until the unit is free.
void batch_call::stand_by(const internal::unit_facts& facts) {
  next_.read_after = batch_poll;
  const auto& record = *facts.record;
  // Until the holder has stored its start, the record tells of an earlier run.
  if (!record.state)
    return;
  auto is_same = has_lines(record.state, digest_);
  const auto* period = offer();
  if (period == nullptr) {
    round_for(std::nullopt).is_shared |= is_same;
    if (!is_same)
      work_apart(facts);
    return;
  }
  const auto& ledger = facts.past.ledger;
  if (!ledger || ledger->number != record.number)
    return;
  // With `all`, no line may get ahead of the batch, whichever list it is in.
  auto due = ledger->origin.due;
  if (!due || due > period->present.due || !(is_same || runs_all_missed()))
    return work_apart(facts);
  auto& round = round_for(due, ledger->origin.calendar);
  round.is_earlier = due < period->present.due;
  round.is_shared |= is_same;
}

/// Runs the lines for the time of the call, beside a holder with other work.
/// This process waits for that holder only if it may be dead, or runs for an
/// earlier time, so that nobody else would record ours.
void batch_call::work_apart(const internal::unit_facts& facts) {
  const line_round* round = nullptr;
  if (offer() == nullptr) {
    round = &round_for(std::nullopt);
  } else {
    auto alone = spec_;
    auto& period = std::get<internal::when::each_period>(alone.when);
    period.missed = fleet::missed_mode::once;
    period.may_repeat = false;
    auto plan = internal::plan_run(alone, facts);
    round = plan.act == internal::next_run::action::run
              ? &round_for(internal::to_time(plan.note.due_us))
              : round_despite(facts.past, facts.now, std::move(plan.refusal));
  }
  auto expiry = facts.record->expires_us;
  expiry_seen_ = expiry_seen_.value_or(expiry);
  const auto& ledger = facts.past.ledger;
  if (round == nullptr
      || (round->is_over() && expiry_seen_ != expiry
          && (!ledger || ledger->origin.due >= round->due))) {
    next_ = {};
    is_over_ = true;
  }
}

void batch_call::after_refusal(const internal::unit_facts& facts,
                               internal::failure why) {
  auto is_done = why.code == ec::not_due;
  auto* round = round_despite(facts.past, facts.now, std::move(why));
  is_unfinished_ = offer() == nullptr && facts.record->state.has_value();
  may_reopen_ = is_done ? round : nullptr;
  is_over_ = may_reopen_ == nullptr;
}

/// The round that the lines get although the unit is refused. Without one, the
/// call ends with that refusal.
line_round* batch_call::round_despite(const internal::unit_past& past,
                                      internal::store_time now,
                                      internal::failure why) {
  const auto* period = offer();
  if (period == nullptr && why.code == ec::not_due)
    return &round_for(std::nullopt);
  if (period != nullptr && past.ledger) {
    const auto& ledger = *past.ledger;
    auto present = period->present.due;
    // After a change of the expression, another time stands for this period.
    auto done = ledger.done.contains(present)
                  ? present
                  : ledger.done.last_until(now + internal::most_ahead);
    if (why.code == ec::not_due && present != ledger.cancelled)
      return &round_for(done.value_or(present), ledger.calendar);
    // A later batch has the record. Each line knows whether it may still run.
    auto is_overtaken
      = past.due_of_state() > present || internal::is_dropped(past, present);
    if (why.code == ec::invalid_argument && is_overtaken)
      return &round_for(present);
  }
  end(std::move(why));
  return nullptr;
}

// -- the runs -----------------------------------------------------------------

line_round& batch_call::on_grant(const run_info& info, internal::sequel then) {
  // With `once`, the unit may inherit the time of an unfinished `every`.
  granted_ = &round_for(offer() != nullptr ? internal::time_if_set(info.due_us)
                                           : std::nullopt);
  granted_->is_earlier = then != internal::sequel::none;
  if (granted_->due)
    granted_->date = info.date;
  return *granted_;
}

void batch_call::on_report(const internal::run_report& got) {
  const auto* round = std::exchange(granted_, nullptr);
  auto was_reopening = std::exchange(is_reopening_, false);
  auto is_refused = got.code == ec::not_due || got.code == ec::invalid_argument;
  auto has_changed_hands = got.lost != ec::none || got.code == ec::lease_expired
                           || got.code == ec::lease_window_exhausted
                           || got.code == ec::lease_held
                           || got.code == ec::handover;
  auto has_lines_left = round == nullptr || !round->is_over();
  if (internal::has_sequel(got)) {
    next_.read_after = duration::zero();
  } else if (has_changed_hands || (is_outage(got.code) && has_lines_left)) {
    next_.read_after = batch_poll;
  } else if (is_refused && !was_reopening) {
    unexplained_ = internal::to_failure(got);
    next_.read_after = duration::zero();
  } else if (is_refused || got.code == ec::none || got.code == ec::work_failed
             || got.code == ec::cancelled) {
    // A unit that somebody has retired gets no grant, but its lines still run.
    if (got.code == ec::none && round == nullptr && !was_reopening)
      round_for(offer() != nullptr ? std::optional{offer()->present.due}
                                   : std::nullopt);
    is_over_ = true;
  } else {
    end(internal::to_failure(got));
  }
}

line_round& batch_call::round_for(std::optional<internal::store_time> due,
                                  const std::string& stored_calendar) {
  auto pos = std::ranges::find(rounds_, due, &line_round::due);
  if (pos != rounds_.end())
    return *pos;
  auto& round = rounds_.emplace_back(line_round{.due = due});
  if (const auto* period = offer(); period != nullptr && due) {
    auto stored = period->times.has(*due) || stored_calendar.empty()
                    ? std::nullopt
                    : internal::calendar::from_text(stored_calendar);
    round.date = date_variable(*due, stored.value_or(period->times));
  }
  return round;
}

void batch_call::end(internal::failure why) {
  refusal_ = std::move(why);
  is_over_ = true;
}

} // namespace leasehold::app

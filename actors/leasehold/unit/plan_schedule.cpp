// SPDX-License-Identifier: Apache-2.0
//
// The step of `plan_run` for the schedule of a pool. It keeps the unit's place
// on the schedule in its standing, through triggers, changes and steps of the
// clock, and waits for due times, skips them or gives them up.
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/support/digest.hpp"
#include "leasehold/unit/done.hpp"
#include "leasehold/unit/which_night.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

// With `missed: skip`, a run may begin this long after its due time, but at
// most half an interval after it.
constexpr duration start_tolerance = std::chrono::minutes{1};
// When the store's clock goes back, the due times that it had passed over
// become due again, but only if the first of them is at most this far after the
// schedule's next time. A clock that is far behind for a moment must not make
// old due times due again.
constexpr duration reopening_reach = std::chrono::days{7};

/// How long after each due time this unit starts, in whole milliseconds.
duration jitter_of(std::string_view work_id, duration most) {
  constexpr std::chrono::milliseconds step{1};
  auto spread = static_cast<std::uint64_t>(most / step);
  if (spread == 0)
    return duration::zero();
  return step * static_cast<std::int64_t>(digest_of(work_id) % spread);
}

class schedule_step {
public:
  schedule_step(plan_draft& plan, const fleet::schedule& times)
    : plan_(plan), times_(times), pool_(plan.rules.pool), facts_(plan.facts),
      last_(plan.facts.past.last), x_(plan.standing), known_(x_.due),
      calendar_(times) {
    known_.offset = jitter_of(facts_.work_id, pool_.jitter);
    now_ = facts_.now - known_.offset;
    skip_jitter_for(facts_.named);
    if (x_.is_triggered)
      skip_jitter_for(known_.tried);
    due_ = latest_due(times_, now_);
    next_ = next_due(times_, now_);
  }

  step_result run() {
    plan_.out.times = calendar_;
    if (pool_.missed != fleet::missed_mode::skip)
      plan_.out.rule.schedule = times_.id();
    if (have_calls_gone_on())
      clear_schedule(known_);
    auto former = std::exchange(known_.schedule, times_.id());
    if (!known_.owed)
      return put_on_schedule();
    plan_.has_ended_round = has_used_up_attempts(x_.counts);
    settle_covered_times();
    note_missed_time();
    skip_times_off_list();
    const auto& settled = known_.settled;
    read_ledger(settled.empty() ? store_time{}
                                : std::min(settled.back().last, owed()));
    // A time that an operator's trigger names gets a run of its own, unless it
    // is the time that is due anyway, which gets an ordinary run.
    if (auto time = plan_.named_time(owed() <= now_);
        time && (time != (runs_all() ? owed() : due_) || owed() > due_)) {
      known_.schedule = former;
      return plan_.aim_at_named_time(*time);
    }
    auto is_changed
      = former ? former != times_.id() : latest_due(times_, owed()) != owed();
    tidy_settled_ranges();
    if (is_changed && owed() > now_)
      return follow_changed_schedule();
    if (auto open = open_from(next_);
        open < owed() && open - next_ <= reopening_reach)
      return move_to(open, "the store's clock went back");
    set_owed_time(x_, first_open(known_, times_, owed()));
    if (auto open = open_from(owed()); open > std::max(owed(), now_))
      return move_to(open, due_text(owed()) + " needs no run");
    set_owed_time(x_, open_from(owed()));
    if (owed() > now_)
      return await_due_time();
    return is_earlier_run_cut_short() ? resume_earlier_run() : take_due_time();
  }

  std::optional<store_time> deadline() const {
    if (pool_.deadline <= duration::zero())
      return std::nullopt;
    return due_ + pool_.deadline;
  }

private:
  // -- times ------------------------------------------------------------------

  /// The pending due time. A unit that is not on the schedule yet owes the
  /// next one.
  store_time owed() const {
    return known_.owed.value_or(next_);
  }

  bool runs_all() const {
    return pool_.missed == fleet::missed_mode::all;
  }

  const open_times& read_ledger(std::optional<store_time> place) {
    return open_.emplace(calendar_, facts_.past, facts_.now + most_ahead,
                         place);
  }

  /// The first time from `time` on that is open by both the standing and the
  /// ledger.
  store_time open_from(store_time time) const {
    for (;;) {
      auto unsettled = first_open(known_, times_, time);
      time = open_ ? std::max(open_->from(unsettled, runs_all()), unsettled)
                   : unsettled;
      if (time == unsettled)
        return time;
    }
  }

  /// The last time at which a run may begin with `missed: skip`.
  store_time latest_start() const {
    return due_ + std::min(start_tolerance, (next_ - due_) / 2);
  }

  /// Whether the pool already had the unit at the due time.
  bool was_known() const {
    return facts_.known_since - known_.offset <= due_;
  }

  /// A trigger that names a pending due time cuts the unit's jitter delay
  /// short, also if earlier due times are still pending.
  void skip_jitter_for(std::optional<store_time> time) {
    if (time && known_.owed <= time && time <= facts_.now)
      now_ = std::max(now_, *time);
  }

  // -- bringing the standing up to date ---------------------------------------

  /// Settles the due times that a success outside the schedule has done. With
  /// `missed: all`, no run stands for another time than its own.
  void settle_covered_times() {
    auto covered = std::exchange(known_.covered, std::nullopt);
    if (!covered || covered < owed())
      return;
    auto last = std::max(owed(), latest_due(times_, *covered));
    if (runs_all() && covered != owed()) {
      // Members of version 0.7 would run the latest time, whatever the ledger
      // says.
      if (covered == due_ && is_done(facts_.past, due_))
        settle_later_times(known_, {due_, due_});
      return;
    }
    const auto& open = read_ledger(std::nullopt);
    note_passed_times(plan_, open.from(owed()), last, [&](store_time time) {
      return open.from(next_due(times_, time));
    });
    // A time of an earlier schedule leaves out its period, once it is settled.
    if (is_done(facts_.past, *covered) && is_of_earlier_schedule(*covered))
      last = *covered;
    settle(x_, {last, next_due(times_, *covered)});
  }

  bool is_of_earlier_schedule(store_time time) const {
    const auto& ledger = facts_.past.ledger;
    auto earlier = calendar::from_text(ledger ? ledger->calendar : "");
    return earlier && earlier->has(time) && !calendar_.has(time);
  }

  /// A unit that has come back on the list has not missed the times between,
  /// except for the last.
  void skip_times_off_list() {
    const auto& off = facts_.past.off_list;
    if (!runs_all() || !off)
      return;
    auto back = latest_due(times_, std::min(off->last, now_));
    const time_range between{next_due(times_, off->first),
                             latest_due(times_, back - duration{1})};
    if (between.first <= between.last)
      settle_later_times(known_, between);
  }

  /// Fills in the time whose run was given up, for a record from an earlier
  /// version of leasehold, which does not store it.
  void note_missed_time() {
    if (known_.missed || known_.is_named || !x_.counts.has_given_up)
      return;
    if (known_.tried >= owed() || facts_.success.began >= known_.tried)
      return;
    known_.missed = known_.tried;
    if (facts_.past.has_spent_state && due_ < owed())
      known_.missed = later_of(known_.tried, due_);
  }

  void tidy_settled_ranges() {
    // If the unit was put on the schedule while the store's clock was ahead,
    // move its starting point back to the present.
    auto& all = known_.settled;
    if (!known_.tried && all.size() == 1 && all.front().first > next_)
      all.front() = {due_, due_};
    merge_settled_ranges(known_, times_);
  }

  // -- a new unit, or a new schedule ------------------------------------------

  /// Whether calls with `every` have had the unit since a pool last did, and
  /// have gone past its pending time. Only the ledger knows its place then.
  bool have_calls_gone_on() const {
    const auto& past = facts_.past;
    if (!known_.owed || !past.ledger || past.off_list || !last_)
      return false;
    auto is_call = last_->note.pool.empty() && !last_->next;
    return is_call && last_->number == past.newest
           && past.ledger->owed > known_.owed
           && past.ledger->owed <= facts_.now + most_ahead;
  }

  /// Puts a unit on the schedule whose history names no pending due time.
  step_result put_on_schedule() {
    const auto& open = read_ledger(std::nullopt);
    // A pool without a schedule has done the work in its own way since.
    auto is_new
      = facts_.past.off_list || (last_ && !last_->due && last_->rerun);
    auto first = is_new ? std::nullopt : open.first();
    if (!first)
      return ask_store(false);
    auto next_open
      = [&](store_time time) { return open.from(next_due(times_, time)); };
    if (auto last = last_success_outside(open);
        last && *last > *first && calendar_.latest(*last) >= *first
        && !runs_all()) {
      note_passed_times(plan_, *first, latest_due(times_, *last), next_open);
      first = next_open(*last);
    }
    if (!facts_.has_history)
      return go_on_without_history(*first);
    // The ledger is read up to the last settled time from now on.
    auto passed = open.done_before(*first);
    settle(x_,
           {passed.value_or(latest_due(times_, *first - duration{1})), *first});
    return plan_.write_mark(run_ending::scheduled,
                            plan_.out.note.skipped == 0
                              ? ""
                              : "a later time had succeeded outside the pool");
  }

  /// The newest time that a run outside of the schedule has done, or the start
  /// of the last run, if that had no time and has succeeded.
  std::optional<store_time> last_success_outside(const open_times& open) const {
    auto done = open.done_before(store_time::max());
    auto is_plain = last_ && !last_->due && is_success(last_->ending)
                    && !last_->note.is_lock && last_->began <= facts_.now;
    return is_plain ? later_of(done, last_->began) : done;
  }

  /// Without a history, only this member knows which time it has given up.
  step_result go_on_without_history(store_time first) {
    if (!runs_all()) {
      if (first > due_)
        return await_due_time();
      take_time(first);
      return ask_store(true);
    }
    if (facts_.refused && facts_.refused >= first)
      first = open_from(next_due(times_, *facts_.refused));
    first = first_in_time(first);
    if (first > now_)
      return await_due_time();
    take_time(first);
    // A refusal by the store would count as giving the time up.
    plan_.out.rule = {};
    plan_.out.asked = due_;
    return aim_at_due_time();
  }

  /// Lets the store decide whether the unit is due, because its record may show
  /// that an earlier version of leasehold has already run it.
  step_result ask_store(bool has_past) {
    if (facts_.refused == due_) {
      if (!facts_.has_history)
        return await_due_time();
      settle(x_, {due_, next_});
      return plan_.write_mark(run_ending::scheduled, {});
    }
    plan_.out.asked = due_;
    plan_.out.rule.at_us = to_us(due_);
    auto needs_attempt = pool_.missed != fleet::missed_mode::skip
                           ? !has_past && !was_known()
                           : now_ > latest_start();
    if (needs_attempt)
      plan_.out.rule.missed_us = to_us(due_);
    if (!facts_.has_history)
      return is_past_deadline() ? await_due_time() : aim_at_due_time();
    settle(x_, {latest_due(times_, due_ - duration{1}), due_});
    return plan_.write_mark(run_ending::scheduled, {});
  }

  /// The pending due time after a change of the schedule, which is normally the
  /// new schedule's next one. There is an exception if a due time of the new
  /// schedule has passed since the unit's last history entry. If the pool had
  /// the unit by then, the unit runs for that passed time. Otherwise the old
  /// pending time stays, provided that it is nearer to the passed time than to
  /// the next one. With `missed: all`, the unit goes on from its last time.
  store_time time_after_change() const {
    if (runs_all() && known_.tried && !known_.settled.empty())
      return next_due(times_, known_.settled.back().last);
    if (due_ <= facts_.past.seen)
      return next_;
    if (was_known())
      return due_;
    return owed() - due_ < next_ - owed() ? owed() : next_;
  }

  step_result follow_changed_schedule() {
    return move_to(open_from(time_after_change()),
                   "the schedule is now " + printable(times_.text()));
  }

  step_result move_to(store_time time, const std::string& cause) {
    auto before = owed();
    set_owed_time(x_, time);
    return plan_.write_mark(run_ending::scheduled,
                            cause + "; due at " + rfc3339(to_us(time))
                              + (before == time
                                   ? " as before"
                                   : " instead of " + rfc3339(to_us(before))));
  }

  // -- before the due time ----------------------------------------------------

  step_result await_due_time() {
    if (!plan_.is_forced())
      return plan_.wait(std::min(owed(), next_) + known_.offset,
                        owed() > next_);
    // A trigger before the next due time runs the unit for the due time that it
    // has missed, if there is one whose checkpoint was not discarded.
    if (known_.missed && known_.missed < known_.owed
        && !is_dropped(facts_.past, *known_.missed)) {
      set_tried_time(x_, known_.missed);
      plan_.due = known_.missed;
      plan_.next = known_.owed;
    }
    known_.is_named = false;
    return step_result::go_on;
  }

  // -- a run for an earlier time ----------------------------------------------

  /// Whether a run for an earlier due time would still be going on, had it not
  /// been stopped or moved. Such a run is finished before the next due time is
  /// taken.
  bool is_earlier_run_cut_short() const {
    if (!last_ || facts_.named)
      return false;
    auto is_earlier = last_->due == known_.tried
                      && known_.tried < (runs_all() ? owed() : due_);
    auto is_pending
      = known_.tried == known_.owed || (last_->next && x_.is_triggered);
    auto would_lose_state
      = last_->note.is_afresh && facts_.past.unfinished_since
        && pool_.missed != fleet::missed_mode::skip && !deadline();
    return is_earlier && is_pending && was_cut_short(plan_, would_lose_state);
  }

  step_result resume_earlier_run() {
    known_.is_named = false;
    plan_.due = known_.tried;
    plan_.next = known_.tried == owed() ? next_due(times_, owed()) : owed();
    return step_result::go_on;
  }

  // -- at or after the due time -----------------------------------------------

  /// Whether the run for the due time is held, or was only just cut short.
  bool is_run_going_on() const {
    if (known_.tried != due_ || !last_ || facts_.past.failed)
      return false;
    auto has_failed = last_->ended && last_->ending == run_ending::failed;
    return !has_failed && is_recent(plan_, *last_);
  }

  bool is_past_deadline() const {
    auto limit = deadline();
    return limit && facts_.now > limit && !is_run_going_on()
           && !plan_.is_forced();
  }

  /// Whether `missed: skip` forbids a run for the due time.
  bool is_too_late_to_begin() const {
    if (pool_.missed != fleet::missed_mode::skip || plan_.is_forced())
      return false;
    auto was_handed_over = last_ && last_->ending == run_ending::handed_over
                           && last_->ended >= due_;
    if (known_.tried == due_ || was_handed_over)
      return false;
    // A unit that has only waited for a permit is not too late.
    auto was_busy = last_ && last_->ended > latest_start();
    auto has_waited = facts_.is_queued || (facts_.batch == due_ && !was_busy);
    return now_ > latest_start() && !has_waited;
  }

  /// Notes the pending times before `end`, which get no run.
  void count_skips(store_time end) {
    note_passed_times(plan_, owed(), end, [this](store_time time) {
      return open_from(next_due(times_, time));
    });
  }

  /// The first open time from `time` on whose deadline has not passed.
  store_time first_in_time(store_time time) const {
    auto limit = facts_.now - pool_.deadline;
    if (pool_.deadline <= duration::zero() || time >= limit)
      return time;
    return open_from(next_due(times_, limit - duration{1}));
  }

  /// Turns from the latest due time to the one that is chosen, if the open ones
  /// begin at `first`. Returns the time that must be open for it to run.
  store_time take_time(store_time first) {
    auto chosen = choose_night(plan_, calendar_, runs_all(), first, now_);
    due_ = chosen.due;
    if (runs_all())
      next_ = next_due(times_, std::max(chosen.stands_for, due_));
    return due_ == first ? first : chosen.stands_for;
  }

  /// With `missed: all`: the time to go on from. It is later than the pending
  /// one if that is past its deadline without an attempt, or if it was opened
  /// again after a later time had stored a checkpoint.
  store_time first_of_all() const {
    auto begun = facts_.past.due_of_state();
    if (begun && begun > owed() && begun <= now_ && last_ && last_->next
        && open_from(*begun) == begun)
      return *begun;
    if (known_.tried == owed() || plan_.is_forced())
      return owed();
    return std::min(first_in_time(owed()), std::max(due_, owed()));
  }

  step_result take_due_time() {
    auto time = take_time(runs_all() ? first_of_all() : owed());
    auto is_settled = open_from(time) != time;
    if (is_past_deadline() && known_.tried == due_ && !is_settled && last_)
      return give_up_at_deadline();
    auto is_missed = is_past_deadline() || is_too_late_to_begin();
    count_skips(is_missed ? next_ : std::min(time, due_));
    if (!is_missed && !is_settled)
      return aim_at_due_time();
    if (!is_settled)
      known_.missed = due_;
    set_owed_time(x_, open_from(next_));
    return plan_.write_mark(run_ending::skipped,
                            is_settled ? "the store's clock jumped ahead"
                                       : "no run began in time");
  }

  step_result aim_at_due_time() {
    set_tried_time(x_, due_);
    known_.is_named = false;
    known_.owed = due_;
    plan_.due = due_;
    plan_.next = next_;
    plan_.out.owed = due_;
    return step_result::go_on;
  }

  step_result give_up_at_deadline() {
    auto last = plan_.last_run();
    last.note.detail
      += "; gave up at its deadline of " + format_duration(pool_.deadline);
    last.due = due_;
    last.next = next_;
    clear_attempts(x_.counts);
    settle_missed(x_, {due_, next_});
    x_.counts.has_given_up = true;
    x_.counts.pause.reset();
    return plan_.give_up(last);
  }

  plan_draft& plan_;
  const fleet::schedule& times_;
  const fleet::options& pool_;
  const unit_facts& facts_;
  const std::optional<history_entry>& last_;
  standing& x_;
  due_times& known_;
  const calendar calendar_;
  std::optional<open_times> open_;
  /// The store's time minus the unit's jitter, and the due times before and
  /// after it. `take_time` changes the latter two.
  store_time now_;
  store_time due_;
  store_time next_;
};

} // namespace

step_result follow_schedule(plan_draft& plan, const fleet::schedule& times) {
  schedule_step step{plan, times};
  auto result = step.run();
  plan.deadline = step.deadline();
  return result;
}

} // namespace leasehold::internal

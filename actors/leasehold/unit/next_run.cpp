// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/next_run.hpp"

#include "leasehold/backend/due.hpp"
#include "leasehold/support/digest.hpp"

#include <algorithm>

namespace leasehold::fleet {

using namespace std::chrono_literals;

namespace {

// With `missed: skip`, a run may begin this long after its due time (its
// scheduled start), but at most half an interval after it.
constexpr duration start_tolerance = 1min;
// When the store's clock goes back, the due times that it had passed over
// become due again, but only if the first of them is at most this far after the
// schedule's next time. A clock that is far behind for a moment must not make
// old due times due again.
constexpr duration reopening_reach = 7 * 24h;
// Once the pool's `deadline` for a due time has passed, a run that was stopped
// is resumed only within this time of its stop.
constexpr duration resume_tolerance = 5min;
constexpr std::uint32_t most_counted_skips = 100;

/// Computes the result of `plan_run`. A step that returns bool returns true if
/// it has decided, so that the later steps are skipped.
class run_planning {
public:
  run_planning(const run_rules& rules, const unit_facts& facts)
    : rules_(rules), facts_(facts), x_(facts.past.standing) {
    out_.note.pool = rules.pool.name;
    out_.note.late_after = rules.pool.late_after;
    // The store is to refuse the acquire if another run has succeeded since the
    // record was read.
    if (auto began_us = facts.details.success_began_us; began_us < facts.now_us)
      out_.rule.at_us = began_us + 1;
  }

  next_run result() && {
    auto& times = rules_.pool.schedule;
    if (!apply_policy() && !(times ? follow(*times) : follow_rerun()))
      start_or_back_off();
    out_.discards_state
      = facts_.discards && facts_.past.due_of_state() != facts_.named_us;
    if (facts_.has_history || x_.is_triggered)
      out_.note.standing = std::move(x_);
    return std::move(out_);
  }

private:
  using action = next_run::action;

  bool is_forced() const {
    return facts_.has_trigger || x_.is_triggered;
  }

  bool wait(std::int64_t until_us, bool is_watched) {
    out_.until_us = until_us;
    // Keep polling after a crash: its holder may yet report that it only lost
    // its lease, and a scheduled run that was given up must then be tried
    // again.
    out_.is_watched = is_watched || !x_.crashed_attempts.empty();
    return true;
  }

  bool write_history_mark(run_ending ending, std::string detail) {
    out_.act = action::mark;
    out_.note.ending = ending;
    out_.note.detail = std::move(detail);
    return true;
  }

  // -- applying the failure policy --------------------------------------------

  bool apply_policy() {
    if (x_.state != 0 && x_.failures != 0 && facts_.state == 0) {
      // Whether the last run has made progress shows only in the checkpoint,
      // which comes with a grant. So acquire the lease, and decide then.
      out_.act = action::run;
      return true;
    }
    note_progress(x_, facts_.state);
    auto limit = rules_.policy.quarantine_after;
    x_.is_quarantined = x_.is_quarantined && limit != 0 && x_.failures >= limit;
    if (is_forced())
      return false;
    if (auto& last = facts_.past.last; last && facts_.past.failed_us != 0) {
      auto failure = last_note();
      // Once the next scheduled run is due, give the unit up if it has as many
      // failures in a row as the policy allows attempts. Attempts are counted
      // anew for each scheduled run, so a unit whose backoff outlasts its
      // interval would otherwise never be given up.
      auto policy = rules_.policy;
      if (failure.next_us != 0 && x_.failures >= policy.attempts
          && facts_.now_us - x_.offset.count() >= failure.next_us)
        policy.attempts = std::min(policy.attempts, x_.attempts);
      if (judge_failure(x_, failure, policy))
        return awaits_report(failure) ? wait(never_us, true) : give_up(failure);
    }
    out_.is_quarantined = x_.is_quarantined;
    return x_.is_quarantined && wait(never_us, true);
  }

  run_note last_note() const {
    auto last = facts_.past.last.value_or(run_record{});
    if (last.note.detail.empty())
      last.note.detail = "the run of " + internal::printable(last.holder_id)
                         + " " + to_string(last.ending);
    // A holder that has crashed right after its grant has noted no due time.
    if (auto& times = rules_.pool.schedule;
        times && last.note.due_us == 0 && owes_tried_time(x_)) {
      last.note.due_us = x_.tried_us;
      last.note.next_us = times->next(x_.tried_us);
    }
    return last.note;
  }

  bool give_up(const run_note& last) {
    out_.note = last;
    out_.note.pool = rules_.pool.name;
    out_.note.skipped = 0;
    return write_history_mark(run_ending::gave_up, last.detail);
  }

  bool is_within(duration time, std::int64_t from_us) const {
    return internal::end_of_pause(from_us, time, facts_.now_us) > facts_.now_us;
  }

  /// Whether to wait before giving up after a crash. A holder that was cut off
  /// seems to have crashed, until it reaches the store again and reports the
  /// loss.
  bool awaits_report(const run_note& failure) const {
    auto would_miss = rules_.pool.missed == missed_mode::skip
                      && failure.next_us != 0
                      && facts_.now_us >= failure.next_us;
    return includes_crashes(x_) && !would_miss
           && is_within(
             rules_.report_time,
             std::max(facts_.past.crashed_us, facts_.reachable_since_us));
  }

  /// Whether this member leaves the unit's last attempt to the others. The
  /// failures may be this member's fault, so it must not be the one to give the
  /// unit up.
  bool leaves_attempt_to_others() const {
    auto is_extra = is_forced() && x_.owed_us != 0
                    && (x_.is_named || out_.note.due_us < x_.owed_us);
    if (!facts_.has_other_member
        || !(is_extra
             || is_last_attempt(facts_.has_trigger ? unit_standing{} : x_,
                                rules_.policy)))
      return false;
    auto has_failed_here = x_.failed_on == holder_digest(rules_.holder_id)
                           && x_.attempts != 0 && !is_forced();
    auto from_us = std::max(
      facts_.own_failure_us,
      has_failed_here ? std::max(retry_us(), facts_.past.seen_us) : 0);
    // Wait at most half the time to the deadline, since an attempt on this
    // member is better than none.
    auto time
      = std::min(last_attempt_wait, duration{deadline_us() - from_us} / 2);
    return from_us != 0 && is_within(time, from_us);
  }

  /// Whether the unit keeps failing on this member, and another should run it.
  /// After another member's failure, that has to be one with a better record.
  bool lets_others_go_first() const {
    return facts_.has_other_member && rules_.head_start > 0s
           && facts_.past.has_failed_twice_on(rules_.holder_id)
           && (facts_.past.failed_on.back() == rules_.holder_id
               || facts_.has_sounder_peer);
  }

  /// When the pause after the last failure ends; 0 if there is none.
  std::int64_t retry_us() const {
    auto& last = facts_.past.last;
    if (!last || facts_.past.failed_us == 0)
      return 0;
    auto pause = backoff_after(x_.failures, rules_.backoff, rules_.policy);
    if (has_ended_round_)
      pause = rules_.pool.schedule ? 0s : std::max(pause, rules_.rerun);
    else if (last->ending == run_ending::crashed && x_.failures <= 1)
      // A first crash is more likely the fault of a machine than of the unit,
      // so there is no backoff.
      return 0;
    auto is_own = last->holder_id == rules_.holder_id;
    auto end_of = [this](std::int64_t from_us, duration time) {
      return internal::end_of_pause(from_us, time, facts_.now_us);
    };
    if (!lets_others_go_first())
      return end_of(facts_.past.failed_us,
                    is_own ? pause + rules_.head_start : pause);
    // The others get their chance only when the lease is free, and that of work
    // which has thrown must lapse first. After another member's failure, this
    // one comes just behind that member's own retry.
    auto lead = is_own ? std::max(rules_.head_start, offer_time)
                       : rules_.head_start + rules_.pool.poll;
    return std::max(end_of(facts_.past.failed_us, pause + lead),
                    last->ended_us != 0 ? end_of(last->ended_us, lead)
                                        : facts_.expires_us + lead.count());
  }

  void start_or_back_off() {
    auto& last = facts_.past.last;
    auto is_own = last && last->holder_id == rules_.holder_id;
    // The extra microsecond allows for our clock and the store's being rounded
    // differently.
    if (auto until_us = retry_us();
        until_us > facts_.now_us + 1 && !is_forced()) {
      // Ask early, so that the others know when the backoff ends.
      if (is_own && lets_others_go_first())
        out_.offered_us = until_us - 2 * offer_time.count();
      wait(until_us, true);
      return;
    }
    if (leaves_attempt_to_others()) {
      wait(never_us, true);
      return;
    }
    out_.act = action::run;
    if (rules_.pool.deadline > 0s && deadline_us() >= facts_.now_us)
      out_.until_us = deadline_us() + 1;
    // Once a unit keeps failing somewhere, the pauses decide who is next, and
    // not the shares.
    auto ignores_share
      = !is_own
        || (facts_.past.has_failed_twice_anywhere() && !has_ended_round_);
    out_.is_urgent
      = is_forced()
        || (last && last->ending == run_ending::failed && ignores_share);
    if (facts_.has_trigger || x_.attempts == 0)
      clear_attempts(x_);
    if (facts_.has_trigger) {
      clear_failures(x_);
      x_.is_triggered = true;
    }
  }

  // -- a time that an operator has named --------------------------------------

  /// An operator's trigger may name the scheduled time that a run is for.
  /// Returns that time for the next run; 0 if there is none. A trigger without
  /// a time repeats a named time that was given up, unless the unit `is_due`
  /// anyway.
  std::int64_t named_time(bool is_due) const {
    if (facts_.named_us != 0)
      return facts_.named_us;
    auto goes_on
      = x_.is_triggered || x_.attempts != 0
        || (facts_.has_trigger && !is_due && !facts_.past.has_spent_state);
    return x_.is_named && goes_on ? x_.tried_us : 0;
  }

  bool aim_at_named_time(std::int64_t time_us) {
    set_named_time(x_, out_.note.due_us = time_us,
                   facts_.past.is_left_undone());
    return false;
  }

  // -- applying `rerun` or the schedule ---------------------------------------

  bool follow_rerun() {
    has_ended_round_ = x_.has_given_up && x_.attempts == 0;
    // If the schedule was removed after a run for one of its due times had
    // begun, that run goes on as if an operator had named its time.
    if (x_.owed_us != 0 && x_.tried_us == x_.owed_us && x_.covered_us == 0) {
      x_.is_named = true;
      x_.is_triggered = x_.is_triggered || x_.attempts == 0;
    }
    clear_schedule(x_);
    if (auto time_us = named_time(false))
      return aim_at_named_time(time_us);
    x_.tried_us = x_.missed_us = 0;
    x_.is_named = false;
    if (is_forced())
      return false;
    if (rules_.pool.only_triggered)
      return await_trigger();
    out_.rule = {.since_end = rules_.rerun};
    auto ended_us = facts_.details.success_ended_us;
    auto due_us = internal::end_of_pause(ended_us, rules_.rerun, facts_.now_us);
    return ended_us != 0 && due_us > facts_.now_us && wait(due_us, false);
  }

  bool await_trigger() {
    // Give the unit a record, so that operators find it even if the member's
    // roster has no room for its name.
    if (facts_.has_history && facts_.past.lines == 0 && !facts_.past.last)
      return write_history_mark(run_ending::scheduled, {});
    // The record is polled during the wait, so that this member can take over
    // from a holder that crashes.
    return x_.attempts == 0 && !facts_.owes_retry && wait(never_us, true);
  }

  bool follow(const schedule& times) {
    auto spread = static_cast<std::uint64_t>(rules_.pool.jitter / 1ms);
    x_.offset
      = 1ms
        * static_cast<std::int64_t>(
          spread == 0 ? 0 : internal::digest_of(facts_.work_id) % spread);
    now_us_ = facts_.now_us - x_.offset.count();
    // A trigger that names a pending due time cuts the unit's jitter delay
    // short, also if earlier due times are still pending.
    for (auto time_us : {facts_.named_us, x_.is_triggered ? x_.tried_us : 0})
      if (x_.owed_us <= time_us && time_us <= facts_.now_us)
        now_us_ = std::max(now_us_, time_us);
    due_us_ = times.latest(now_us_);
    next_us_ = times.next(now_us_);
    if (rules_.pool.missed == missed_mode::once)
      out_.rule.schedule = times.id();
    auto former = std::exchange(x_.schedule, times.id());
    if (x_.owed_us == 0)
      return begin(times);
    has_ended_round_ = x_.has_given_up && x_.attempts == 0;
    if (auto at_us = std::exchange(x_.covered_us, 0); at_us >= x_.owed_us)
      settle(x_, std::max(x_.owed_us, times.latest(at_us)), times.next(at_us));
    note_missed_time();
    // A time that an operator's trigger names gets a run of its own, unless it
    // is the time that is due anyway, which gets an ordinary run.
    if (auto time_us = named_time(x_.owed_us <= now_us_);
        time_us != 0 && (time_us != due_us_ || x_.owed_us > due_us_)) {
      x_.schedule = former;
      return aim_at_named_time(time_us);
    }
    auto is_changed = former != 0 ? former != times.id()
                                  : times.latest(x_.owed_us) != x_.owed_us;
    // If the unit was put on the schedule while the store's clock was ahead,
    // move its starting point back to the present.
    if (x_.tried_us == 0 && x_.settled.size() == 1
        && x_.settled[0].first > next_us_)
      x_.settled[0] = {due_us_, due_us_};
    merge_settled_ranges(times);
    if (is_changed && x_.owed_us > now_us_)
      return change(times);
    if (auto open_us = first_open(times, next_us_);
        open_us < x_.owed_us && open_us - next_us_ <= reopening_reach.count())
      return move_to(open_us, "the store's clock went back");
    set_owed_time(x_, first_open(times, x_.owed_us));
    if (x_.owed_us > now_us_)
      return is_early();
    if (!is_earlier_run_cut_short())
      return take_due_time(times);
    out_.note.due_us = x_.tried_us;
    out_.note.next_us
      = x_.tried_us == x_.owed_us ? times.next(x_.owed_us) : x_.owed_us;
    return false;
  }

  /// Fills in `missed_us`, the scheduled time whose run was given up, for a
  /// record from an earlier version of leasehold, which does not store it.
  void note_missed_time() {
    if (x_.missed_us == 0 && x_.has_given_up && !x_.is_named
        && x_.tried_us < x_.owed_us
        && facts_.details.success_began_us < x_.tried_us)
      x_.missed_us = facts_.past.has_spent_state && due_us_ < x_.owed_us
                       ? std::max(x_.tried_us, due_us_)
                       : x_.tried_us;
  }

  /// Whether a run for an earlier due time would still be going on, had it not
  /// been stopped or moved. Such a run is finished before the next due time is
  /// taken.
  bool is_earlier_run_cut_short() const {
    auto& last = facts_.past.last;
    if (!last || facts_.named_us != 0 || last->note.next_us == 0
        || last->note.due_us != x_.tried_us || x_.tried_us >= due_us_
        || !(x_.tried_us == x_.owed_us || x_.is_triggered))
      return false;
    auto has_failed
      = last->ending == run_ending::crashed
          ? x_.failures > 1
          : facts_.past.failed_us != 0
              || (is_failure(last->ending) && last->ending != run_ending::lost);
    auto would_lose_state = last->note.is_afresh
                            && facts_.past.unfinished_us != 0
                            && rules_.pool.missed == missed_mode::once
                            && rules_.pool.deadline <= 0s;
    return !has_failed
           && (last->ended_us == 0 || would_lose_state
               || is_within(resume_tolerance, last->ended_us));
  }

  bool was_known() const {
    return facts_.known_us - x_.offset.count() <= due_us_;
  }

  std::int64_t missed_us() const {
    return due_us_
           + std::min<std::int64_t>(start_tolerance.count(),
                                    (next_us_ - due_us_) / 2);
  }

  std::int64_t deadline_us() const {
    auto limit = rules_.pool.deadline;
    return limit > 0s ? due_us_ + limit.count() : never_us;
  }

  bool is_past_deadline() const {
    auto& last = facts_.past.last;
    auto goes_on = x_.tried_us == due_us_ && last && facts_.past.failed_us == 0
                   && (last->ended_us == 0
                       || (last->ending != run_ending::failed
                           && is_within(resume_tolerance, last->ended_us)));
    return facts_.now_us > deadline_us() && !goes_on && !is_forced();
  }

  bool give_up_at_deadline() {
    auto last = last_note();
    last.detail += "; gave up at its deadline of "
                   + internal::format_duration(rules_.pool.deadline);
    last.due_us = due_us_;
    last.next_us = next_us_;
    clear_attempts(x_);
    settle_missed(x_, due_us_, next_us_);
    x_.has_given_up = true;
    x_.pause = {};
    return give_up(last);
  }

  bool is_early() {
    // A trigger before the next due time runs the unit for the due time that it
    // has missed, if there is one.
    if (is_forced() && x_.missed_us != 0 && x_.missed_us < x_.owed_us) {
      set_tried_time(x_, out_.note.due_us = x_.missed_us);
      out_.note.next_us = x_.owed_us;
    }
    x_.is_named = x_.is_named && !is_forced();
    auto until_us = x_.owed_us == 0 ? next_us_ : std::min(x_.owed_us, next_us_);
    return !is_forced()
           && wait(until_us + x_.offset.count(), x_.owed_us > next_us_);
  }

  bool aim_at_due_time() {
    set_tried_time(x_, due_us_);
    x_.is_named = false;
    x_.owed_us = out_.note.due_us = due_us_;
    out_.note.next_us = next_us_;
    return false;
  }

  /// Puts a unit on the schedule if the unit's history names no pending due
  /// time. The store decides whether the unit is due, because its record may
  /// show that an earlier version of leasehold has already run it.
  bool begin(const schedule& times) {
    if (facts_.refused_us == due_us_) {
      if (!facts_.has_history)
        return is_early();
      settle(x_, due_us_, next_us_);
      return write_history_mark(run_ending::scheduled, {});
    }
    out_.asks_store = true;
    out_.rule.at_us = due_us_;
    if (rules_.pool.missed == missed_mode::once)
      out_.rule.missed_us = was_known() ? 0 : due_us_;
    else if (now_us_ > missed_us())
      out_.rule.missed_us = due_us_;
    if (!facts_.has_history)
      return is_past_deadline() ? is_early() : aim_at_due_time();
    settle(x_, times.latest(due_us_ - 1), due_us_);
    return write_history_mark(run_ending::scheduled, {});
  }

  void merge_settled_ranges(const schedule& times) {
    auto& all = x_.settled;
    for (auto i = all.size(); i > 1; --i) {
      if (times.next(all[i - 2].second) < all[i - 1].first)
        continue;
      all[i - 2].second = all[i - 1].second;
      all.erase(all.begin() + static_cast<std::ptrdiff_t>(i - 1));
    }
  }

  /// The first scheduled time from `time_us` on that still needs a run. The
  /// ranges in `settled` hold the times that are done or given up, and times
  /// before the first range need no run either.
  std::int64_t first_open(const schedule& times, std::int64_t time_us) const {
    if (!x_.settled.empty())
      time_us = std::max(time_us, x_.settled.front().first);
    for (auto [first, last] : x_.settled)
      if (first <= time_us && time_us <= last)
        time_us = times.next(last);
    return time_us;
  }

  bool move_to(std::int64_t time_us, const std::string& cause) {
    auto before = x_.owed_us;
    set_owed_time(x_, time_us);
    return write_history_mark(
      run_ending::scheduled,
      cause + "; due at " + internal::rfc3339(time_us)
        + (before == time_us ? " as before"
                             : " instead of " + internal::rfc3339(before)));
  }

  /// Handles a changed schedule by moving the unit's pending due time, normally
  /// to the new schedule's next due time. There is an exception if a due time
  /// of the new schedule has passed since the unit's last history entry. If the
  /// pool had the unit by then, the unit runs for that passed time. Otherwise
  /// the old pending time stays, provided that it is nearer to the passed time
  /// than to the next one.
  bool change(const schedule& times) {
    auto has_passed = due_us_ > facts_.past.seen_us;
    auto time_us = has_passed && was_known() ? due_us_
                   : has_passed && x_.owed_us - due_us_ < next_us_ - x_.owed_us
                     ? x_.owed_us
                     : next_us_;
    return move_to(first_open(times, time_us),
                   "the schedule is now " + internal::printable(times.text()));
  }

  bool take_due_time(const schedule& times) {
    due_us_ = std::max(due_us_, x_.owed_us);
    auto& last = facts_.past.last;
    auto has_begun = x_.tried_us == due_us_
                     || (last && last->ending == run_ending::handed_over
                         && last->ended_us >= due_us_);
    auto is_settled = first_open(times, due_us_) != due_us_;
    if (is_past_deadline() && x_.tried_us == due_us_ && !is_settled && last)
      return give_up_at_deadline();
    auto has_waited = facts_.is_queued
                      || (facts_.batch_us == due_us_
                          && !(last && last->ended_us > missed_us()));
    auto is_missed
      = is_past_deadline()
        || (rules_.pool.missed == missed_mode::skip && !has_begun
            && now_us_ > missed_us() && !has_waited && !is_forced());
    auto& note = out_.note;
    for (auto time_us = x_.owed_us; time_us < (is_missed ? next_us_ : due_us_)
                                    && note.skipped < most_counted_skips;
         time_us = first_open(times, times.next(time_us))) {
      ++note.skipped;
      note.skipped_us = x_.owed_us;
    }
    if (!is_missed && !is_settled)
      return aim_at_due_time();
    if (!is_settled)
      x_.missed_us = due_us_;
    set_owed_time(x_, first_open(times, next_us_));
    return write_history_mark(run_ending::skipped,
                              is_settled ? "the store's clock jumped ahead"
                                         : "no run began in time");
  }

  const run_rules& rules_;
  const unit_facts& facts_;
  unit_standing x_;
  next_run out_;
  /// The last failure has used up the attempts.
  bool has_ended_round_ = false;
  /// The store's time minus the unit's jitter, and the due times before and
  /// after it.
  std::int64_t now_us_ = 0;
  std::int64_t due_us_ = 0;
  std::int64_t next_us_ = 0;
};

} // namespace

next_run plan_run(const run_rules& rules, const unit_facts& facts) {
  return run_planning{rules, facts}.result();
}

} // namespace leasehold::fleet

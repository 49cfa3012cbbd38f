// SPDX-License-Identifier: Apache-2.0
//
// Simulates a hundred nights of scheduled jobs that fail, hang and crash.
// Processes restart around the scheduled time (the "due time"), schedules are
// edited, the store's clock jumps, one member fails every run, and members are
// cut off. An operator cancels runs, corrects checkpoints and triggers runs for
// past nights, and these commands may be killed. Locks and dry runs take the
// units' names. In the end, the work is paused
// over several nights. Each job checks the state that it starts with.
#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/fleet/overview.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/unit/past.hpp"
#include "leasehold/worker.hpp"
#include "leasehold/worker/family.hpp"

#include "simulation/bystander.hpp"
#include "simulation/users.hpp"

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

constexpr std::int64_t day_us = duration{24h}.count();

/// Plays the scene. It watches the workers and the store's operations to learn
/// how each scheduled run has ended.
class due_scene : public node_program {
public:
  explicit due_scene(const run_options& how)
    : how_(how), luck_(dice{how.seed}.next()) {
    wanted_.work_ids = {"export", "invoices"};
    wanted_.timing = {.idle = 3s, .backoff = 4s, .grace = 1s};
    wanted_.failures = {.max_backoff = 16s,
                        .attempts = static_cast<std::uint32_t>(luck_.below(4)),
                        .time_limit = 6s};
    wanted_.max_held = static_cast<std::uint32_t>(luck_.below(2));
    wanted_.fleet = {.name = "nightly",
                     .share = static_cast<fleet::share_mode>(luck_.below(3)),
                     .schedule = fleet::schedule{"0 2 * * *", "UTC"},
                     .missed = static_cast<fleet::missed_mode>(luck_.below(2)),
                     .poll = 3s,
                     .jitter = luck_.chance(0.5) ? 20s : 0s};
  }

  run_report play() {
    open();
    pass(30s);
    auto first = outside().store_time() / day_us + 1;
    for (auto day = first; day < first + nights; ++day) {
      go_to_night(day);
      disturb();
      if (luck_.chance(0.3))
        for (auto count = luck_.between(1, 3); count > 0; --count)
          operate();
      pass(until_morning(day));
      check_causes();
      if (other_luck_.chance(0.3))
        take_without_run(*stage_, members, other_luck_,
                         wanted_.work_ids.at(other_luck_.below(2)));
    }
    auto last = first + nights;
    for (int i = 0; i < 2; ++i)
      last = pause_from(last);
    // One night without faults lets all outstanding runs complete.
    trouble_ = 0;
    go_to_night(last);
    pass(4min);
    for (auto& id : wanted_.work_ids)
      for (auto day = first; day <= last; ++day)
        if (!settled_.contains({id, day})
            && (day == last || !reported_.contains({id, day})))
          stage_->complain("due", id,
                           "night " + std::to_string(day - first)
                             + " was lost in silence");
    if (settled_.size() < static_cast<std::size_t>(nights))
      stage_->complain("due", {}, "most nights had no run");
    return stage_->report();
  }

  std::vector<caf::actor> spawn_users(caf::actor_system& sys, site& at,
                                      const lease_actor& lease) override {
    auto options = wanted_;
    options.lease = lease;
    options.random = std::make_shared<dice_source>(at.luck.split());
    options.work = worker_from(
      [this, &at](caf::event_based_actor* self, const assignment& job) {
        return work(self, at, job);
      });
    auto pool = *spawn_pool(sys, std::move(options));
    at.own(pool.address());
    return {spawn_pool_user(sys, at, pool, wanted_.work_ids, 0)};
  }

private:
  static constexpr std::int64_t nights = 100;
  static constexpr std::size_t members = 3;
  static constexpr int steps = 3;

  /// A work ID, paired with the scheduled time of a run or the number of a day.
  using key = std::pair<std::string, std::int64_t>;

  struct failures {
    /// The tokens of the failed runs.
    std::set<std::int64_t> runs{};
    /// When the next attempt is due, by the store's clock.
    std::int64_t retry_us = 0;
    /// The number of failures since the last checkpoint.
    std::size_t in_a_row = 0;
    /// How many steps that checkpoint has.
    int stored = 0;
  };

  // -- setup, and the faults of each night ------------------------------------

  void open() {
    plan what;
    what.luck = luck_.split();
    what.ttl = 10s;
    what.tells_releases = luck_.chance(0.5);
    what.same_names = true;
    what.in_bursts = 0.8;
    what.in_order = 0.5;
    for (std::size_t i = 0; i < members; ++i) {
      auto& x = what.nodes.emplace_back();
      x.holder_id = "node-" + std::to_string(i);
      x.ttl = what.ttl;
      x.seed = luck_.next();
      x.program = {std::shared_ptr<void>{}, this};
    }
    stage_ = std::make_unique<stage>(how_, std::move(what));
    outside().audit = std::bind_front(&due_scene::audit, this);
  }

  void go_to_night(std::int64_t day) {
    true_day_ = day;
    triggered_.clear();
    if (trouble_ == 0 || luck_.chance(0.1))
      broken_ = trouble_ == 0 || luck_.chance(0.5) ? "" : "node-0";
    step_clock(duration{day * day_us - outside().store_time()} + 2h - 20s);
  }

  duration until_morning(std::int64_t day) {
    return std::max<duration>(
      duration{day * day_us - outside().store_time()} + 2h + 110s, 20s);
  }

  void disturb() {
    pass(std::chrono::milliseconds{luck_.between(5'000, 30'000)});
    auto who = luck_.below(members);
    auto lasts = luck_.between(second, 40 * second);
    auto event = luck_.below(10);
    // Members that have only just returned may not know of each other.
    is_quiet_ = event > 7 && outside().now() > all_return_at_ + 10 * second;
    switch (event) {
      case 0:
        wanted_.fleet.schedule.emplace(
          std::array{"0 2 * * *", "1 2 * * *", "59 1 * * *"}.at(luck_.below(3)),
          "UTC");
        [[fallthrough]];
      case 1:
        for (std::size_t i = 0; i < members; ++i)
          stage_->restart(i);
        return;
      case 2:
        all_return_at_ = std::max(all_return_at_, outside().now() + 3 * lasts);
        for (std::size_t i = 0; i < members; ++i)
          stage_->begin({fault_kind::crash, 0, 3 * lasts, i});
        return;
      case 3:
        return stage_->begin({fault_kind::crash, 0, lasts, who});
      case 4: {
        fault outage{luck_.chance(0.5) ? fault_kind::down : fault_kind::cut, 0,
                     lasts, who};
        outside().begin(outage);
        pass(duration{lasts / microsecond});
        return outside().end(outage);
      }
      case 5:
      case 6:
        return mislead(duration{lasts / microsecond});
      case 7:
        cuts_next_run_ = true;
        return;
      case 8:
        // Crash all members but the broken one, on which every run fails. It
        // must wait for their return instead of using up all attempts.
        for (std::size_t i = 1; !broken_.empty() && i < members; ++i)
          stage_->begin({fault_kind::crash, 0, lasts, i});
        return;
      default:
        return;
    }
  }

  /// Sets the store's clock wrong for a while.
  void mislead(duration time) {
    auto error = std::array<duration, 5>{30s, 1h, 25h, 73h, 365 * 24h}.at(
      luck_.below(5));
    if (luck_.chance(0.5))
      error = -error;
    step_clock(error);
    pass(time);
    step_clock(-error);
    pass(20s);
    // A lease that was granted while the clock was ahead may expire far in the
    // future. `leasehold check` would advise the operator to fence it, so do
    // that to every lease that has more than its ttl left.
    auto got = outside().list_now(fleet::overview_query());
    for (auto& x : fleet::to_overview(got, fleet::to_view(got)).units)
      if (x.record
          && fleet::is_held(*x.record, got.now_us + duration{11s}.count())) {
        outside().operate(fault_kind::fence, *x.record);
        failed_.clear();
      }
  }

  // -- the operator -----------------------------------------------------------

  void operate() {
    auto id = wanted_.work_ids.at(luck_.below(2));
    // The operator prefers a moment at which the unit is failing or triggered.
    for (auto tries = luck_.between(0, 40); tries > 0; --tries)
      if (auto x = past_of(id).standing;
          x.counts.attempts == 0 && !x.is_triggered)
        pass(500ms);
    mortal_command command{*stage_, members,
                           luck_.chance(0.4) ? luck_.between(1, 14) : 100'000};
    switch (luck_.below(3)) {
      case 0:
        std::ignore = fleet::cancel_run(
          command, {.work_id = id, .timeout = 20s}, command.waiter());
        return;
      case 1:
        return step_over(command, id);
      default:
        return make_up(command, id);
    }
  }

  /// Pauses all work in the night of `day`, perhaps between two attempts, and
  /// resumes it some nights later. Returns the day after that.
  std::int64_t pause_from(std::int64_t day) {
    mortal_command command{*stage_, members, 100'000};
    go_to_night(day);
    pass(std::chrono::milliseconds{luck_.between(15'000, 40'000)});
    if (!fleet::pause(command, {}, command.waiter()).ok())
      stage_->complain("pause", {}, "it was refused");
    pass(until_morning(day));
    auto begun = due_of_.size();
    for (auto count = luck_.between(2, 4); count > 0; --count) {
      go_to_night(++day);
      pass(count > 1 ? 30s : std::chrono::seconds{luck_.between(5, 200)});
    }
    if (due_of_.size() != begun)
      stage_->complain("pause", {}, "a run has begun in it");
    if (!fleet::resume(command, {}, command.waiter()).ok())
      stage_->complain("pause", {}, "it cannot be ended");
    pass(until_morning(day));
    operate();
    pass(20s);
    return day + 1;
  }

  backend::row record_of(const std::string& id) {
    auto query = internal::past_query(id);
    query.with_state = true;
    auto rows = outside().list_now(query).rows;
    return rows.empty() ? backend::row{} : rows.front();
  }

  internal::unit_past past_of(const std::string& id) {
    return internal::past_of(record_of(id),
                             internal::to_time(outside().store_time()));
  }

  /// Makes the checkpoint say that one more step is done.
  void step_over(mortal_command& command, const std::string& id) {
    auto before = record_of(id);
    auto past = past_of(id);
    if (!before.state || before.state->front() == '0' + steps)
      return;
    auto state = *before.state;
    steps_[{id, internal::to_us(past.standing.due.tried)}].insert(
      ++state.front() - '0');
    std::ignore
      = fleet::correct_checkpoint(command, {id, before.number, state});
    // If the command was killed, members read its entry once its lease lapses.
    auto now = record_of(id);
    auto after = internal::past_of(
      now,
      internal::to_time(std::max(outside().store_time(), now.expires_us + 1)));
    // The checks below apply only if no member has acquired the unit meanwhile.
    if (internal::operator_in(now.holder_id)
        && now.previous_holder_id == before.holder_id && past.last && after.last
        && after.last->number == past.last->number
        && after.last->ending == past.last->ending
        && before.exit != exit_mode::none) {
      internal::note_progress(past.standing,
                              internal::state_digest(before.state));
      internal::note_progress(after.standing,
                              internal::state_digest(now.state));
      // Compare the counts as they are stored, where durations are rounded.
      auto was = internal::encode_note({.standing = to_public(past.standing)});
      auto is = internal::encode_note({.standing = to_public(after.standing)});
      if (is != was
          || now.details.success_ended_us != before.details.success_ended_us)
        stage_->complain("correction", id,
                         "it has changed more than the state: " + was + " to "
                           + is);
    }
  }

  void make_up(mortal_command& command, const std::string& id) {
    auto due_us = wanted_.fleet.schedule->latest(
      outside().store_time() - luck_.between(0, 3) * day_us);
    auto discards = luck_.chance(0.3);
    triggered_[id] |= discards;
    auto before = to_public(past_of(id).standing);
    auto got = fleet::trigger(command,
                              {.work_id = id,
                               .wait = luck_.chance(0.5),
                               .timeout = 10s,
                               .due = internal::rfc3339(due_us),
                               .discards = discards},
                              command.waiter());
    if (!got.ok() || !is_success(got->ending))
      return;
    if (!done_.contains({id, due_us}))
      stage_->complain("success", id,
                       "a trigger reports a success for "
                         + internal::rfc3339(due_us));
    if (auto now = record_of(id);
        before.has_given_up && before.missed_us > due_us
        && now.number == got->number && now.previous_exit != exit_mode::finished
        && !done_.contains({id, before.missed_us})
        && past_of(id).standing.due.missed
        && !past_of(id).standing.counts.has_given_up)
      stage_->complain("success", id,
                       "another night hides the failure of "
                         + internal::rfc3339(before.missed_us));
  }

  void step_clock(duration by) {
    outside().begin(
      {by > 0s ? fault_kind::clock_forward : fault_kind::clock_back, 0,
       std::abs(by.count()) * microsecond});
    // Failures are counted for the latest scheduled time only, and the clock
    // step may have changed which time that is.
    failed_.clear();
  }

  // -- the jobs ---------------------------------------------------------------

  caf::behavior work(caf::event_based_actor* self, site& at,
                     const assignment& job) {
    at.own(self->address());
    key due{job.tok.work_id(), job.info.due_us};
    auto number = job.tok.number();
    // When the store's clock jumps ahead, a lease ends before its window. Its
    // worker may then start after a successor, and the store refuses it.
    auto counts = !at.is_dead && record_of(due.first).number == number;
    if (counts) {
      note_changed_time(due);
      check_turn(due, number, job.info.is_triggered);
      check_start(due, number);
    }
    auto done = counts ? check_state(due, job.found.state) : 0;
    auto place = static_cast<std::size_t>(job.tok.holder_id().back() - '0');
    self->attach_functor([this, &at, due, number, window = job.window] {
      if (at.is_dead && window->held() && failed_.contains(due))
        failed_[due].runs.insert(number);
    });

    enum : std::uint8_t { fails, throws, hangs, succeeds };

    auto fate
      = at.luck.chance(trouble_) ? at.luck.below(3) : std::uint64_t{succeeds};
    // The failure may come before any step, or after the last.
    auto last = fate == succeeds
                  ? steps
                  : static_cast<int>(at.luck.between(done, steps));
    if (job.tok.holder_id() == broken_) {
      fate = fails;
      last = done;
    }
    if (!at.is_dead && std::exchange(cuts_next_run_, false)) {
      fault hit{at.luck.chance(0.7) ? fault_kind::cut : fault_kind::crash, 0,
                at.luck.between(10 * second, 50 * second), place};
      outside().after(at.luck.between(0, 2 * second),
                      [this, hit] { strike(hit); });
    }
    auto go_on = [self, &at](int count) {
      post(self, count).delay(at.pause(0.01, 0.1)).send(caf::actor{self});
    };
    go_on(done);
    return {[=, this](int count) {
      if (count < last) {
        steps_[due].insert(++count);
        checkpoint(self, job,
                   std::to_string(count) + internal::rfc3339(due.second))
          .then([=](const confirmation&) { go_on(count); },
                [](const caf::error&) {});
      } else if (fate != hangs) {
        // The lease of every second thrower lapses.
        job.control->family().may_have_remains = count % 2 == 0;
        finish(self, job,
               fate == succeeds ? succeeded()
               : fate == fails  ? failed("not today")
                                : work_result{ec::work_threw, "boom", {}});
      }
    }};
  }

  void strike(const fault& hit) {
    is_quiet_ = false;
    all_return_at_ = std::max(all_return_at_, outside().now() + hit.lasts);
    if (hit.kind == fault_kind::crash)
      return stage_->begin(hit);
    outside().begin(hit);
    outside().after(hit.lasts, [this, hit] { outside().end(hit); });
  }

  // -- invariants -------------------------------------------------------------

  void complain_of(const char* rule, const key& due, const std::string& text) {
    stage_->complain(rule, due.first,
                     "at " + internal::rfc3339(outside().store_time())
                       + ", the run due at " + internal::rfc3339(due.second)
                       + ' ' + text + "; its history:"
                       + record_of(due.first).history.value_or(""));
  }

  /// A changed schedule may have a later time in a night that was given up.
  /// That time has its own attempts, once, and they go on from the night's
  /// checkpoint under its former time.
  void note_changed_time(const key& due) {
    auto later = wanted_.fleet.schedule->next(due.second);
    auto& x = failed_[due];
    auto most = wanted_.failures.attempts;
    auto is_over
      = cancelled_.contains(due) || (most != 0 && x.runs.size() >= most);
    if (!is_over || later / day_us != due.second / day_us
        || later > outside().store_time()
        || !renewed_.emplace(due.first, later).second)
      return;
    x = {.stored = x.stored};
    cancelled_.erase(due);
  }

  /// Checks that the run `due` was not cancelled, and that a trigger discards
  /// another night's checkpoint only if it may. Also updates `failed_`: a
  /// trigger resets the attempts, and any run replaces other nights'
  /// checkpoints.
  void check_turn(const key& due, std::int64_t number, bool is_triggered) {
    if (is_triggered)
      cancelled_.erase(due);
    if (cancelled_.contains(due))
      complain_of("cancel", due, "was tried again");
    auto is_new_round = is_triggered || after_named_run_.erase(due.first) > 0;
    for (auto pos = failed_.lower_bound({due.first, 0});
         pos != failed_.end() && pos->first.first == due.first; ++pos) {
      auto& [other, x] = *pos;
      if (is_new_round)
        x = {.stored = x.stored};
      if (other == due || std::exchange(x.stored, 0) == 0)
        continue;
      // A due time may replace the progress of a run that had none.
      if (is_triggered && !triggered_[due.first] && !done_.contains(other)
          && other.second != 0 && clearers_.contains(number))
        complain_of("discard", due,
                    "was triggered, and has discarded the progress of "
                      + internal::rfc3339(other.second));
    }
  }

  void check_start(const key& due, std::int64_t number) {
    due_of_[number] = due;
    auto& before = failed_[due];
    if (done_.contains(due))
      complain_of("once", due, "was done already");
    if (auto most = wanted_.failures.attempts;
        most != 0 && before.runs.size() >= most)
      complain_of("attempts", due, "has had all its attempts");
    if (outside().store_time() < before.retry_us)
      complain_of("backoff", due, "began inside its backoff");
  }

  /// Checks a checkpoint, which holds the number of steps done and then the
  /// time for which their run was scheduled. Returns that number.
  int check_state(const key& due, const std::optional<std::string>& state) {
    auto done = state ? state->front() - '0' : 0;
    if (state && state->substr(1) != internal::rfc3339(due.second))
      complain_of("afresh", due, "found the state of " + state->substr(1));
    if (done < failed_[due].stored)
      complain_of("resume", due, "lost its progress");
    return done;
  }

  /// Checks that no night was given up because of a lost lease, or of failures
  /// on a single member.
  void check_causes() {
    auto got = outside().list_now(fleet::overview_query());
    auto most = wanted_.failures.attempts;
    for (auto& x : fleet::to_overview(got, fleet::to_view(got)).units) {
      auto due_us = x.standing.tried_us;
      std::erase_if(x.runs, [](auto& run) { return run.is_detached; });
      if (most == 0 || triggered_.contains(x.work_id)
          || x.standing.spent_attempts != most || due_us / day_us != true_day_
          || x.runs.back().note.due_us == due_us
          || x.runs.back().note.due_us == 0)
        continue;
      std::multiset<std::string> holders;
      // Only the newest failures count, since older ones belong to attempts
      // under a wrong clock.
      for (auto& run : x.runs)
        if (holders.size() < most
            && (is_failure(run.ending) || is_failure(run.note.ending))
            && run.note.due_us == due_us
            && !(run.note.ending == run_ending::lost && run.note.standing
                 && run.note.standing->is_open))
          // A member leaves the last attempt to others for only ten minutes.
          holders.insert(std::chrono::abs(duration{got.now_us - run.updated_us})
                             < 10min
                           ? run.holder_id
                           : "");
      if (holders.size() < most)
        stage_->complain("cause", x.work_id,
                         "a loss has used up an attempt for "
                           + internal::rfc3339(due_us));
      if (is_quiet_ && most > 1 && !broken_.empty()
          && holders.count(broken_) == most)
        complain_of("cause", {x.work_id, due_us},
                    "was tried only by the broken member");
    }
  }

  void audit(const backend::operation& op, const backend::outcome& got) {
    auto note = internal::decode_note(op.note);
    if (internal::operator_in(op.holder_id))
      return audit_operator(op, note);
    if (note.due_us != 0 && note.next_us == 0
        && !internal::is_mark(note.ending))
      after_named_run_.insert(op.work_id);
    if (op.kind == backend::op_kind::checkpoint && !op.state)
      clearers_.insert(op.number);
    if (note.ending == run_ending::skipped && note.standing
        && note.standing->attempts != 0 && !note.standing->is_named)
      stage_->complain("attempts", op.work_id,
                       "a skip has left a retry that never comes");
    auto today = outside().store_time() / day_us;
    auto last = note.due_us != 0
                  ? note.due_us
                  : note.standing.value_or(unit_standing{}).owed_us;
    for (auto day = note.skipped_us / day_us;
         note.skipped != 0 && day < last / day_us && day <= true_day_; ++day)
      reported_.emplace(op.work_id, day);
    if (note.ending == run_ending::scheduled
        && note.detail.starts_with("the schedule"))
      reported_.emplace(op.work_id, today);
    if (auto& x = note.standing;
        x && !x->is_open && x->has_given_up && x->attempts == 0)
      settled_.emplace(op.work_id, note.due_us / day_us);
    auto pos = due_of_.find(op.number);
    if (op.kind == backend::op_kind::checkpoint && op.state
        && pos != due_of_.end()) {
      auto& x = failed_[pos->second];
      x.in_a_row = 0;
      writers_.insert(op.number);
      x.stored = std::max(x.stored, op.state->front() - '0');
    }
    if (op.kind != backend::op_kind::release || pos == due_of_.end()
        || op.reason != release_reason::none)
      return;
    auto& due = pos->second;
    if (op.exit == exit_mode::finished) {
      done_.insert(due);
      if (steps_[due].size() != steps)
        stage_->complain("steps", op.work_id, "a success has left steps out");
      settled_.emplace(op.work_id, due.second / day_us);
    } else if (auto& x = failed_[due]; x.runs.insert(op.number).second) {
      x.retry_us = got.now_us
                   + (wanted_.timing.backoff.count()
                      << std::min<std::size_t>(x.in_a_row, 2));
      x.in_a_row += writers_.contains(op.number) ? 0u : 1u;
    }
  }

  void audit_operator(const backend::operation& op, const run_note& note) {
    if (note.ending == run_ending::cancelled) {
      cancelled_.emplace(op.work_id, note.due_us);
      settled_.emplace(op.work_id, note.due_us / day_us);
    } else if (op.kind == backend::op_kind::checkpoint && op.state) {
      failed_[{op.work_id,
               internal::to_us(past_of(op.work_id).standing.due.tried)}]
        .stored
        = op.state->front() - '0';
    }
  }

  void pass(duration time) {
    stage_->run_until(outside().now() + time.count() * microsecond);
  }

  environment& outside() {
    return stage_->outside();
  }

  const run_options& how_;
  dice luck_;
  dice other_luck_{how_.seed};
  pool_options wanted_;
  /// The probability that a run goes wrong.
  double trouble_ = 0.4;
  /// The real day, whatever the store's clock says. A report about a later
  /// night does not excuse a missing run.
  std::int64_t true_day_ = 0;
  std::map<std::int64_t, key> due_of_;
  std::map<key, failures> failed_;
  std::set<key> done_;
  std::set<key> cancelled_;
  /// The times that have given an earlier one new attempts.
  std::set<key> renewed_;
  /// The units that were triggered tonight, and whether the trigger may discard
  /// a checkpoint.
  std::map<std::string, bool> triggered_;
  /// The units whose last run was triggered by the operator for a specific
  /// scheduled time, and so did not count as an attempt.
  std::set<std::string> after_named_run_;
  /// The tokens that have cleared a state.
  std::set<std::int64_t> clearers_;
  /// The tokens that have stored a checkpoint.
  std::set<std::int64_t> writers_;
  std::map<key, std::set<int>> steps_;
  /// The member on which all runs fail, if there is one.
  std::string broken_;
  /// Whether the holder of the next run will be cut off from the store, or
  /// crash, at a random step of that run.
  bool cuts_next_run_ = false;
  /// Whether tonight has had no fault that would allow a broken member to use
  /// up all attempts.
  bool is_quiet_ = true;
  /// When the members are back after a crash of them all, or after a `strike`.
  ticks all_return_at_ = 0;
  /// `settled_` has each unit's days that ended in a success, a final failure
  /// or a cancellation. `reported_` has those that its history reports as
  /// skipped, or as affected by a change of the schedule.
  std::set<key> settled_;
  std::set<key> reported_;
  std::unique_ptr<stage> stage_;
};

} // namespace

run_report simulate_due(const run_options& how) {
  auto year = simulate_due_year(how);
  return year.violations.empty() ? due_scene{how}.play() : year;
}

} // namespace leasehold::proof

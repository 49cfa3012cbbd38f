// SPDX-License-Identifier: Apache-2.0
//
// The scene "calendar": a dozen turns of a period, for a job that cron calls
// with `every`, for a pool, or for a chain of pools with `after`. Machines are
// stopped and killed around each turn, and they or the store are down for days.
// Deploys change the expression, and move the job between cron and a pool. Runs
// fail, and an operator cancels, triggers and makes up. The clock jumps over
// the times at which nothing runs. oracle.hpp judges what has happened.
//
// contract 616-619
#include "leasehold/fleet/records.hpp"
#include "leasehold/schedule/due_text.hpp"

#include "simulation/calendar/oracle.hpp"
#include "simulation/calendar_machine.hpp"
#include "simulation/mortal_command.hpp"

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

class calendar_scene {
public:
  explicit calendar_scene(const run_options& how)
    : how_(how), luck_(dice{how.seed}.next()) {
    // nop
  }

  run_report play() {
    open();
    calm_turn();
    for (int i = 0; i < wild_turns; ++i) {
      wild_turn();
      if (luck_.chance(0.35))
        daytime();
    }
    // A period may have begun under another rule, and each job of a chain may
    // lag a period behind the one before it.
    for (std::size_t i = 0; i < 2 * diary_.jobs.size(); ++i)
      calm_turn();
    for (const auto& [id, unit] : diary_.units)
      read_history(id);
    auto broken = judge_diary(diary_, now());
    auto result = stage_->report();
    result.violations.append_range(broken);
    if (how_.tells)
      result.figures = diary_text(diary_);
    return result;
  }

private:
  static constexpr int wild_turns = 8;
  static constexpr duration ttl = 9s;
  /// The scene wakes up so long before a turn.
  static constexpr duration lead = 15s;

  // -- setup ------------------------------------------------------------------

  void open() {
    plan what;
    what.luck = luck_.split();
    what.ttl = ttl;
    what.tells_releases = luck_.chance(0.5);
    what.same_names = luck_.chance(0.5);
    what.in_bursts = 0.8;
    what.in_order = 0.5;
    for (auto count = luck_.between(2, 3); count > 0; --count) {
      auto& x = what.nodes.emplace_back();
      x.holder_id = std::to_string(machines_.size()) + "-node";
      x.ttl = ttl;
      x.seed = luck_.next();
      machines_.push_back(&add_calendar_machine(x, diary_));
    }
    stage_.emplace(how_, std::move(what));
    outside().audit = std::bind_front(&calendar_scene::audit, this);
    switch_all_off(true);
    using enum grain;
    grain_ = pick(std::array{hour, date, date, date, date, week, month});
    add_job("import", "");
    if (how_.seed % 3 == 0)
      add_job("report", "import");
    if (how_.seed % 12 == 0)
      add_job("mail", "report");
    switch_all_on();
    pass(lead);
  }

  void add_job(const std::string& name, const std::string& after) {
    calendar_job job{name, {name + "/a"}};
    if (luck_.chance(0.4))
      job.units.push_back(name + "/b");
    job.is_pool = how_.seed % 3 == 0 || luck_.chance(0.35);
    job.missed
      = luck_.chance(0.5) ? fleet::missed_mode::all : fleet::missed_mode::once;
    job.attempts = pick(std::array<std::uint32_t, 4>{0, 0, 1, 3});
    job.after = after;
    job.inherits_times = !after.empty() && luck_.chance(0.5);
    job.rules.push_back(
      {job.inherits_times ? diary_.job(after).rule() : draw_rule(!job.is_pool),
       now()});
    job.first = job.rule().period_at(now() + lead) + 1;
    auto length = job.rule().start(1) - job.rule().start(0);
    job.deadline = pick(std::array<duration, 6>{5min, length * 5 / 2});
    for (const auto& id : job.units)
      diary_.units[id];
    has_had_pool_ |= job.is_pool;
    diary_.jobs.push_back(std::move(job));
  }

  cron_rule draw_rule(bool may_be_word) {
    for (;;)
      if (auto x = pick(cron_rules(grain_)); may_be_word || !x.is_word)
        return x;
  }

  // -- turns ------------------------------------------------------------------

  store_time turn_after(store_time time) const {
    auto result = store_time::max();
    for (const auto& job : diary_.jobs)
      result
        = std::min(result, job.rule().start(job.rule().period_at(time) + 1));
    return result;
  }

  void calm_turn() {
    for (auto& job : diary_.jobs)
      job.trouble = 0;
    auto turn = turn_after(now());
    jump_to(turn - lead);
    switch_all_on();
    pass(turn - now() + 1s);
    for (auto* x : machines_)
      x->run_cron();
    // A member may leave a last attempt to the others for ten minutes.
    auto is_last = ++calm_turns_ > 2 * diary_.jobs.size();
    for (auto end = now() + (is_last ? 12min : 0min);;) {
      await_rest();
      finish_make_ups();
      if (!free_followers() && (now() >= end || is_up_to_date()))
        return;
    }
  }

  void wild_turn() {
    auto turn = turn_after(now());
    std::optional<fault> outage;
    if (luck_.chance(0.25)) {
      if (luck_.chance(0.3))
        outside().begin(outage.emplace(fault_kind::down, 0, 0, everybody()));
      else
        switch_all_off(luck_.chance(0.5));
      for (auto count = luck_.between(0, 4); count > 0; --count)
        turn = turn_after(turn);
      pass(3s);
    }
    for (auto& job : diary_.jobs)
      job.trouble = pick(std::array{0.0, 0.0, 0.0, 0.4, 1.0});
    jump_to(turn - lead);
    if (outage)
      at(turn + some_time(-10s, 10s),
         [this, outage] { outside().end(*outage); });
    auto has_cron = luck_.chance(0.9);
    for (std::size_t i = 0; i < machines_.size(); ++i) {
      machines_[i]->calls_at_start = 0.7;
      if (luck_.chance(0.85))
        at(turn + some_time(-12s, 5s), [this, i] { stage_->switch_on(i); });
      if (has_cron && luck_.chance(0.85))
        at(turn + some_time(0s, 2s), [this, i] { machines_[i]->run_cron(); });
    }
    for (auto count = luck_.between(0, 3); count > 0; --count)
      at(turn + some_time(-8s, 8s), [this] { disturb(); });
    if (luck_.chance(0.4)) {
      pass(turn + some_time(-8s, 12s) - now());
      intervene();
    }
    pass(turn + lead - now());
    await_rest();
  }

  void daytime() {
    jump_to(now() + some_time(0s, turn_after(now()) - now() - 3min));
    pass(4s);
    for (auto count = luck_.between(1, 2); count > 0; --count)
      intervene();
    await_rest();
  }

  /// Lets time pass until no unit has been held for a while, or until failing
  /// work has had some attempts.
  void await_rest() {
    auto end = now() + 40s;
    for (auto since = now(); now() < end + 2min; pass(500ms)) {
      if (is_any_held() || now() < busy_until_)
        since = now();
      else if (now() - since >= 5s || now() >= end)
        break;
    }
    writes_until_kill_ = 0;
  }

  bool is_any_held() {
    return std::ranges::any_of(diary_.units, [this](const auto& x) {
      auto got = outside().list_now({.work_id = x.first});
      return !got.rows.empty() && fleet::is_held(got.rows.front(), got.now_us);
    });
  }

  bool is_done(const calendar_job& job, period x) {
    return std::ranges::all_of(job.units, [&](const std::string& id) {
      const auto& unit = diary_.units.at(id);
      return has_succeeded(job, unit, x, now()) || is_left_out(job, unit, x);
    });
  }

  bool is_up_to_date() {
    return std::ranges::all_of(diary_.jobs, [this](const calendar_job& job) {
      return is_done(job, job.rule().period_at(now()));
    });
  }

  /// With `missed: all`, the checkpoint of a make-up for a later time has the
  /// earlier ones refused. The refusal asks the operator to finish that run.
  void finish_make_ups() {
    for (const auto& job : diary_.jobs)
      for (const auto& id : job.units) {
        auto rows
          = outside().list_now({.work_id = id, .with_state = true}).rows;
        auto state = rows.empty() ? "" : rows.front().state.value_or("");
        if (!job.runs_all() || state.empty())
          continue;
        auto due = internal::to_time(std::stoll(state.substr(2)));
        auto own = job.period_of(due);
        if (!own || is_done(job, job.rule().period_at(now()))
            || !std::ranges::contains(diary_.units.at(id).orders, *own,
                                      &diary_order::named))
          continue;
        mortal_command command{*stage_, everybody(), 100'000};
        give_order(command, job, id, {now(), *own}, internal::due_text(due));
        await_rest();
      }
  }

  /// With `missed: all` on both sides, a follower waits for ever for a time
  /// that the other job has given up. Triggers those, and tells if it has.
  bool free_followers() {
    auto result = false;
    for (const auto& job : diary_.jobs) {
      if (job.after.empty() || !job.runs_all() || calm_turns_ < 2)
        continue;
      const auto& head = diary_.job(job.after);
      auto last = head.rule().period_at(now());
      auto has_gap = false;
      for (auto x = head.first; x < last; ++x)
        has_gap |= !is_done(head, x);
      if (!head.runs_all() || !has_gap || !is_done(head, last))
        continue;
      for (const auto& id : job.units) {
        if (has_succeeded(job, diary_.units.at(id), job.rule().period_at(now()),
                          now())
            || ++rescues_ > 100)
          continue;
        mortal_command command{*stage_, everybody(), 100'000};
        std::ignore
          = fleet::trigger(command, {.work_id = id}, command.waiter());
        result = true;
      }
    }
    return result;
  }

  // -- faults -----------------------------------------------------------------

  void disturb() {
    auto who = luck_.below(machines_.size());
    switch (luck_.below(5)) {
      case 0:
        return interrupt(who, luck_.chance(0.5));
      case 1:
      case 2: {
        auto kills = luck_.chance(0.5);
        auto stay_off = luck_.chance(0.4);
        for (std::size_t i = 0; i < machines_.size(); ++i)
          stay_off ? stage_->switch_off(i, kills) : interrupt(i, kills);
        return;
      }
      case 3:
        writes_until_kill_ = luck_.between(1, 6);
        return;
      default: {
        using enum fault_kind;
        fault x{pick(std::array{cut, down, lose_replies}), outside().now(), 0,
                luck_.chance(0.5) ? who : everybody()};
        x.rate = x.kind == lose_replies ? 0.3 : 1;
        outside().begin(x);
        at(now() + some_time(1s, 15s), [this, x] { outside().end(x); });
      }
    }
  }

  void interrupt(std::size_t who, bool kills) {
    stage_->switch_off(who, kills);
    at(now() + some_time(0s, 6s), [this, who] { stage_->switch_on(who); });
  }

  void switch_all_off(bool kills) {
    for (std::size_t i = 0; i < machines_.size(); ++i)
      stage_->switch_off(i, kills);
  }

  void switch_all_on() {
    for (std::size_t i = 0; i < machines_.size(); ++i)
      stage_->switch_on(i);
  }

  // -- deploys ----------------------------------------------------------------

  void intervene() {
    auto& job = diary_.jobs.at(luck_.below(diary_.jobs.size()));
    auto what = luck_.below(10);
    if (what < 3 && !job.inherits_times)
      change_rule(job);
    else if (what < 5 && diary_.jobs.size() == 1)
      move(job);
    else
      operate(job, pick(job.units));
  }

  void end_all_processes() {
    pass(busy_until_ - now());
    switch_all_off(luck_.chance(0.3));
    for (int i = 0; i < 20 && stage_->has_processes(); ++i)
      pass(500ms);
    switch_all_off(true);
  }

  void set_rule(calendar_job& job, const cron_rule& rule) {
    job.rules.push_back({rule, now()});
    for (auto& other : diary_.jobs)
      if (other.inherits_times && other.after == job.name)
        set_rule(other, rule);
  }

  void change_rule(calendar_job& job) {
    // A pool's unit takes dates only after its removal.
    auto rule = draw_rule(!has_had_pool_);
    if (luck_.chance(0.7)) {
      // A stop may still be under way when the next process starts.
      set_rule(job, rule);
      for (std::size_t i = 0; i < machines_.size(); ++i) {
        stage_->switch_off(i, false);
        stage_->switch_on(i);
      }
      return;
    }
    end_all_processes();
    set_rule(job, rule);
    if (luck_.chance(0.7))
      switch_all_on();
  }

  void move(calendar_job& job) {
    // A unit that comes back on a list has not missed the times between.
    if (!removed_.empty())
      return;
    end_all_processes();
    job.is_pool = !job.is_pool;
    has_had_pool_ |= job.is_pool;
    if (!job.is_pool && luck_.chance(0.5))
      declare_removed(job);
    if (luck_.chance(0.4) || (job.is_pool && job.rule().is_word))
      set_rule(job, draw_rule(!has_had_pool_));
    if (luck_.chance(0.7))
      switch_all_on();
  }

  void declare_removed(const calendar_job& job) {
    mortal_command command{*stage_, everybody(), 100'000};
    auto got = fleet::declare_removed(command, {.work_ids = job.units},
                                      command.waiter());
    removed_.insert_range(job.units);
    has_had_pool_ = !got.ok() || std::ranges::any_of(*got, [](const auto& x) {
      return x.code != ec::none;
    });
  }

  // -- the operator -----------------------------------------------------------

  void operate(const calendar_job& job, const std::string& id) {
    mortal_command command{*stage_, everybody(),
                           luck_.chance(0.2) ? luck_.between(1, 14) : 100'000};
    auto what = luck_.below(5);
    if (what == 0) {
      std::ignore = fleet::cancel_run(command, {.work_id = id, .timeout = 15s},
                                      command.waiter());
    } else if (what == 1 && job.is_pool) {
      std::ignore = fleet::trigger(command, {.work_id = id, .timeout = 10s},
                                   command.waiter());
    } else {
      make_up(command, job, id);
    }
  }

  void make_up(mortal_command& command, const calendar_job& job,
               const std::string& id) {
    const diary_order order{now(),
                            job.rule().period_at(now()) - luck_.between(0, 3),
                            luck_.chance(0.25), luck_.chance(0.3)};
    if (order.named >= job.first)
      give_order(command, job, id, order, name_of(job, id, order));
  }

  void give_order(mortal_command& command, const calendar_job& job,
                  const std::string& id, const diary_order& order,
                  const std::string& due) {
    diary_.units.at(id).orders.push_back(order);
    if (job.is_pool && (!job.after.empty() || luck_.chance(0.6))) {
      std::ignore = fleet::trigger(command,
                                   {.work_id = id,
                                    .timeout = 10s,
                                    .due = due,
                                    .discards = order.discards,
                                    .again = order.again},
                                   command.waiter());
    } else {
      pick(machines_)->call({id, due, order.again, order.discards});
      pass(1s);
    }
  }

  /// A date, or the time that the history shows for a period.
  std::string name_of(const calendar_job& job, const std::string& id,
                      const diary_order& order) {
    auto x = order.named;
    // After a change of the zone, a date may name its neighbour's success.
    if (grain_ == grain::date && !(order.again && job.rules.size() > 1))
      return job.rule().date(x);
    auto due = job.rule().due(x);
    for (const auto& [number, grant] : diary_.units.at(id).grants)
      if (grant.work && grant.work->due && job.period_of(*grant.work->due) == x)
        due = *grant.work->due;
    return internal::due_text(due);
  }

  // -- the diary --------------------------------------------------------------

  void audit(const backend::operation& op, const backend::outcome& got) {
    using enum backend::op_kind;
    auto pos = diary_.units.find(op.work_id);
    if (pos == diary_.units.end() || op.kind == read || op.kind == renew)
      return;
    auto& grants = pos->second.grants;
    if (op.kind == acquire) {
      // The history has room for many more.
      if (grants.try_emplace(got.number, now()).second
          && grants.size() % 4 == 0)
        read_history(op.work_id);
    } else if (op.kind == checkpoint && op.state) {
      grants.at(op.number).rows.insert(op.state->front() - '0');
      removed_.erase(op.work_id);
    } else if (op.kind == checkpoint) {
      grants.at(op.number).has_cleared = true;
    } else if (op.kind == release && op.exit == exit_mode::finished
               && op.reason == release_reason::none) {
      if (auto& x = grants.at(op.number); !x.succeeded)
        x.succeeded = now();
    }
    auto who = static_cast<std::size_t>(op.holder_id.front() - '0');
    if (who < machines_.size() && --writes_until_kill_ == 0)
      at(now(), [this, who] { interrupt(who, true); });
  }

  void read_history(const std::string& id) {
    auto got = outside().list_now(
      {.work_id = id, .with_details = true, .with_history = true});
    auto& grants = diary_.units.at(id).grants;
    for (const auto& record : got.rows)
      for (auto& x : runs_of(record, got.now_us))
        if (auto pos = grants.find(x.number);
            pos != grants.end() && !x.is_detached)
          pos->second.line = std::move(x);
  }

  // -- time and chance --------------------------------------------------------

  environment& outside() {
    return stage_->outside();
  }

  store_time now() {
    return internal::to_time(outside().store_time());
  }

  void pass(duration time) {
    stage_->run_until(outside().now()
                      + std::max<ticks>(time.count(), 0) * microsecond);
  }

  void jump_to(store_time time) {
    if (time > now())
      outside().begin(
        {fault_kind::clock_forward, 0, (time - now()).count() * microsecond});
  }

  void at(store_time time, std::function<void()> what) {
    busy_until_ = std::max(busy_until_, time);
    outside().after(std::max<ticks>((time - now()).count(), 0) * microsecond,
                    std::move(what));
  }

  duration some_time(duration least, duration most) {
    return duration{luck_.between(least.count(), most.count())};
  }

  template <class Range>
  std::ranges::range_value_t<Range> pick(const Range& all) {
    return all[luck_.below(all.size())];
  }

  /// As the victim of a fault, all machines; as a place, the operator's.
  std::size_t everybody() const {
    return machines_.size();
  }

  const run_options& how_;
  dice luck_;
  grain grain_ = grain::date;
  calendar_diary diary_;
  std::vector<calendar_machine*> machines_;
  /// Until then, something that `at` has planned is still to come.
  store_time busy_until_;
  /// The machine that makes this many further writes is killed.
  std::int64_t writes_until_kill_ = 0;
  std::size_t calm_turns_ = 0;
  int rescues_ = 0;
  /// Whether the units may still count as those of a pool.
  bool has_had_pool_ = false;
  /// The units that have not run since their removal.
  std::set<std::string> removed_;
  std::optional<stage> stage_;
};

} // namespace

run_report simulate_calendar(const run_options& how) {
  return calendar_scene{how}.play();
}

} // namespace leasehold::proof

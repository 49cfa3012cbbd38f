// SPDX-License-Identifier: Apache-2.0
//
// Simulates processes that share the work of a pool. Checks that they share it
// evenly, obey an operator's pause and handover requests, and run each unit
// when it is due. The rules of leases are checked as in every other simulation.
#include "leasehold/fleet/control.hpp"

#include "simulation/stage.hpp"

#include <cstdlib>
#include <optional>
#include <sstream>

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

/// Sets up and plays a scene. It also serves as the operator's session with the
/// store.
class fleet_scene : private backend::store {
public:
  explicit fleet_scene(const run_options& how)
    : how_(how), luck_(dice{how.seed}.next()) {
    plan_.luck = luck_.split();
    plan_.ttl = luck_.chance(0.5) ? 5s : 15s;
    plan_.tells_releases = luck_.chance(0.5);
    plan_.same_names = true;
    plan_.in_bursts = 0.8;
    plan_.in_order = 0.5;
  }

  run_report play() {
    if (how_.scene == "rolling")
      rolling();
    else if (how_.scene == "nights")
      nights();
    else if (how_.scene == "crowd")
      crowd();
    else if (how_.seed % 2 == 1)
      shares();
    else
      times();
    for (auto& [number, x] : book_.runs)
      expect(x.succeeded_us == 0 || x.complete, "success", x.work,
             "a run that was cut short counts as a success");
    auto result = stage_->report();
    result.figures = figures_.str();
    return result;
  }

private:
  // -- scenes -----------------------------------------------------------------

  /// Checks how units whose work never ends are shared. One member begins
  /// either with different units, or with the fleet features off like an older
  /// version.
  void shares() {
    cast(luck_.between(3, 5), luck_.between(4, 24));
    for (auto& x : plan_.nodes)
      x.fleet.weight = luck_.chance(0.3) ? 3 : 1;
    auto proper = plan_.nodes[0];
    if (luck_.chance(0.5))
      plan_.nodes[0].fleet = {.enabled = false};
    else
      plan_.nodes[0].units = {"other"};
    endure(100 * second);
    expect_covered();
    stage_->script().nodes[0] = plan_.nodes[0] = proper;
    stage_->restart(0);
    pass(40s);
    expect_even();
    expect_quiet(25s);
    hand_one_over();
    pause_all(true);
    pass(3s);
    expect_covered();
    stage_->script().nodes[1].fleet = {.enabled = false};
    stage_->restart(1);
    pass(10s);
    expect_covered();
  }

  /// Checks when short runs start: either each minute by a cron schedule, or
  /// `rerun` after the last success.
  void times() {
    constexpr duration minute = 1min;
    constexpr duration rerun = 4s;
    auto by_cron = how_.seed % 4 == 0;
    cast(luck_.between(2, 4), luck_.between(1, 6));
    book_.run_time = 4s;
    book_.failure_rate = 0.2;
    auto share = static_cast<fleet::share_mode>(luck_.below(3));
    for (auto& x : plan_.nodes) {
      x.fleet.share = share;
      x.max_held = static_cast<std::uint32_t>(luck_.below(3));
      x.rerun = rerun;
      if (by_cron)
        x.fleet.schedule.emplace("* * * * *", "UTC");
    }
    endure(130 * second);
    book_.failure_rate = 0;
    auto first = outside().store_time() / minute.count() + 1;
    pass(3min);
    for (int i = 0; i < 5; ++i) {
      pause_all(false);
      pass(std::chrono::milliseconds{luck_.between(4000, 9000)});
    }
    std::map<std::string, std::int64_t> due_us;
    std::set<std::pair<std::string, std::int64_t>> done;
    for (auto& [number, x] : book_.runs) {
      // A pool decides whether a unit is due while it holds the lease, and may
      // release it without a run. If the answer to its acquire is late, a due
      // time may come in between.
      auto at_us = by_cron ? std::max(x.granted_us, x.began_us) : x.granted_us;
      expect(x.began == 0 || at_us >= due_us[x.work], "once", x.work,
             "ran before it was due");
      if (x.succeeded_us == 0)
        continue;
      // A run that was cut short may be finished in the next minute.
      auto slot = (by_cron ? x.due_us : x.granted_us) / minute.count();
      expect(!by_cron || x.due_us <= at_us, "once", x.work,
             "ran for a time that had not come");
      expect(!by_cron || x.due_us >= due_us[x.work], "once", x.work,
             "ran twice for one due time");
      done.emplace(x.work, slot);
      due_us[x.work] = by_cron ? (slot + 1) * minute.count()
                               : x.succeeded_us + rerun.count();
    }
    for (auto& id : units_)
      for (auto slot : {first, first + 1})
        expect(done.contains({id, slot}), "due", id,
               "did not run in a minute without faults");
  }

  void rolling() {
    plan_.ttl = 5s;
    plan_.tells_releases = true;
    cast(3, 40);
    open();
    pass(10s);
    expect_even();
    auto is_unhurried = true;
    for (std::size_t i = 0; i < 3; ++i) {
      stage_->restart(i);
      auto pause = i == 2 ? 30s : std::chrono::seconds{luck_.between(4, 30)};
      is_unhurried = is_unhurried && pause >= 12s;
      pass(pause);
    }
    expect_even();
    std::map<std::string, std::vector<ticks>> ends;
    std::vector<ticks> gaps;
    for (auto& [number, x] : book_.runs) {
      auto& before = ends[x.work];
      if (!before.empty())
        gaps.push_back(x.began - before.back());
      expect(before.size() <= 4, "moves", x.work, "moved more than four times");
      before.push_back(x.ended);
    }
    // Each of the three restarts may move a unit, and a fourth move takes it
    // back. If the shares become even between the restarts, only one unit may
    // move that often: the remainder of dividing 40 units among 3 members.
    auto moved_four_times = [](auto& x) { return x.second.size() > 4; };
    expect(!is_unhurried || std::ranges::count_if(ends, moved_four_times) <= 1,
           "moves", {}, "several units moved more than three times");
    std::ranges::sort(gaps);
    expect(gaps.size() <= 90, "moves", {}, "more than 90 moves");
    expect(gaps.back() < 500 * millisecond, "covered", {},
           "a move took 500 ms or more");
    figures_ << gaps.size() << " moves; without a holder: median "
             << gaps[gaps.size() / 2] / millisecond << " ms, most "
             << gaps.back() / millisecond << " ms\n";
  }

  void crowd() {
    plan_.ttl = 30s;
    plan_.in_bursts = plan_.in_order = 1;
    cast(50, 10'000);
    open();
    // The processes start within half a ttl.
    for (int change = 0; change < 2; ++change) {
      if (change > 0)
        stage_->restart(0);
      pass(60s);
      expect_even();
    }
    outside().operations = outside().rows_listed = 0;
    expect_quiet(60s);
    figures_ << "idle, per second: " << outside().operations / 60
             << " operations, " << outside().rows_listed / 60
             << " rows listed\n";
  }

  void nights() {
    constexpr std::int64_t count = 1000;
    cast(3, 0);
    book_.run_time = 20s;
    book_.failure_rate = 0.1;
    for (auto& x : plan_.nodes) {
      x.has_cron = true;
      x.cron_delay = luck_.between(0, 30 * second);
    }
    for (std::int64_t i = 1; i <= count; ++i)
      for (auto kind : {fault_kind::crash, fault_kind::down, fault_kind::cut,
                        fault_kind::lose_replies, fault_kind::pause})
        if (luck_.chance(0.3))
          plan_.faults.push_back(
            {kind, i * night + luck_.between(0, 40 * second),
             luck_.between(second, 30 * second), luck_.below(4)});
    open();
    auto seen = book_.runs.size();
    int served = 0;
    for (std::int64_t i = 1; i <= count; ++i) {
      stage_->run_until(i * night + 600 * second);
      auto fresh = static_cast<std::ptrdiff_t>(
        book_.runs.size() - std::exchange(seen, book_.runs.size()));
      auto successes
        = std::count_if(std::prev(book_.runs.end(), fresh), book_.runs.end(),
                        [](auto& x) { return x.second.succeeded_us != 0; });
      expect(successes <= 1, "once", "nightly", "succeeded twice in a night");
      // No cron job may still be running. If one has exited with 0 tonight, the
      // night must have a success.
      expect(book_.busy_crons == 0
               && (successes > 0 || book_.content_crons[i] == 0),
             "due", "nightly", "a cron left the job undone");
      served += successes > 0 ? 1 : 0;
    }
    expect(served > count * 9 / 10, "due", "nightly", "too few successes");
    figures_ << served << " of " << count << " nights had a success\n";
  }

  // -- the steps that the scenes share ----------------------------------------

  void cast(std::int64_t members, std::int64_t units) {
    for (std::int64_t i = 0; i < units; ++i)
      units_.push_back("unit-" + std::to_string(i));
    for (std::int64_t i = 0; i < members; ++i) {
      auto& x = plan_.nodes.emplace_back();
      x.holder_id = "node-" + std::to_string(i);
      x.ttl = plan_.ttl;
      x.seed = luck_.next();
      x.units = units_;
      x.grace = 1s;
      x.fleet = {.name = "pool", .share = fleet::share_mode::move};
      x.book = &book_;
    }
  }

  void open() {
    stage_.emplace(how_, plan_);
    outside().audit
      = [this](const backend::operation& op, const backend::outcome& got) {
          if (op.work_id.starts_with(internal::reserved_prefix))
            return;
          if (op.kind == backend::op_kind::acquire) {
            book_.runs.try_emplace(got.number,
                                   ledger::run{.work = op.work_id,
                                               .holder = op.holder_id,
                                               .granted_us = got.now_us});
          } else if (op.exit == exit_mode::finished
                     && op.reason == release_reason::none) {
            if (auto& x = book_.runs.at(op.number); x.succeeded_us == 0)
              x.succeeded_us = got.now_us;
          }
        };
  }

  /// Starts the scene with random faults, and returns when the fleet must have
  /// recovered from them.
  void endure(ticks until) {
    plan_.add_faults(luck_, until, 2);
    // Leave out the faults that delete a record, since its last success would
    // be lost with it.
    if (book_.run_time > 0s)
      std::erase_if(plan_.faults, [](auto& x) {
        return x.kind == fault_kind::forget || x.kind == fault_kind::sweep;
      });
    for (auto& x : plan_.nodes)
      x.rate = 1 + static_cast<double>(luck_.between(-9, 9)) / 1000;
    for (auto& x : plan_.faults)
      if (x.kind == fault_kind::clock_back)
        until += x.lasts;
    open();
    stage_->run_until(until);
    // Allow for the worst case: a request arrives late, its grant lapses, and
    // no member has room for the unit.
    pass(3 * plan_.ttl + 25s);
  }

  bool pass(duration time) {
    stage_->run_until(outside().now() + time.count() * microsecond);
    return true;
  }

  void hand_one_over() {
    auto& id = units_[luck_.below(units_.size())];
    auto& to = plan_.nodes[luck_.below(plan_.nodes.size())].holder_id;
    auto got = fleet::hand_over(*this, {.work_ids = {id}, .to = to}, waiter_);
    pass(15s);
    expect(got.ok() && holders()[id] == to, "handover", id,
           "is not with the named successor");
    expect_covered();
  }

  void pause_all(bool stop) {
    auto got = fleet::pause(*this, {.stop = stop}, waiter_);
    auto last = book_.runs.rbegin()->first;
    expect(got.ok() && (!stop || holders().empty()), "pause", {},
           "work goes on");
    pass(10s);
    for (auto& [number, x] : book_.runs)
      expect(number <= last || x.began == 0, "pause", x.work,
             "started in spite of a pause");
    expect(fleet::resume(*this, {}, waiter_).ok(), "pause", {},
           "cannot resume");
  }

  // -- invariants -------------------------------------------------------------

  void expect(bool holds, const char* rule, const std::string& work,
              const std::string& text) {
    if (!holds)
      stage_->complain(rule, work,
                       text + " at "
                         + internal::approximate(duration{outside().at()}));
  }

  /// The current holder of each unit that is being worked on.
  std::map<std::string, std::string> holders() const {
    std::map<std::string, std::string> result;
    for (auto& [number, x] : book_.runs)
      if (x.began != 0 && x.ended == never)
        result[x.work] = x.holder;
    return result;
  }

  /// Checks that every unit has a holder, allowing for a move that is under
  /// way.
  void expect_covered() {
    auto running = holders();
    if (running.size() < units_.size() + running.count("other") && pass(3s))
      running.merge(holders());
    for (auto& id : units_)
      expect(running.contains(id), "covered", id, "nobody works on it");
  }

  void expect_even() {
    std::map<std::string, std::int64_t> held;
    for (auto& [id, holder] : holders())
      ++held[holder];
    auto weight
      = [](auto& x) -> std::int64_t { return std::max(x.fleet.weight, 1u); };
    std::int64_t weights = 0;
    for (auto& x : plan_.nodes)
      weights += weight(x);
    for (auto& x : plan_.nodes)
      expect(
        std::abs(held[x.holder_id] * weights - std::ssize(units_) * weight(x))
          < weights,
        "even", x.holder_id, "holds " + std::to_string(held[x.holder_id]));
    expect_covered();
  }

  void expect_quiet(duration time) {
    auto before = book_.runs.size();
    pass(time);
    expect(book_.runs.size() == before, "moves", {},
           "units move although nothing changes");
  }

  // -- the operator's session -------------------------------------------------

  environment& outside() {
    return stage_->outside();
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    return outside().execute_now(ops);
  }

  backend::listing list(const backend::list_query& query) override {
    return outside().list_now(query);
  }

  backend::sweep_result sweep(const backend::sweep_query&) override {
    return {};
  }

  const run_options& how_;
  dice luck_;
  plan plan_;
  std::vector<std::string> units_;
  ledger book_;
  std::optional<stage> stage_;
  std::ostringstream figures_;
  fleet::waiter waiter_ = [this](duration time) { return pass(time); };
};

} // namespace

run_report simulate_fleet(const run_options& how) {
  return fleet_scene{how}.play();
}

} // namespace leasehold::proof

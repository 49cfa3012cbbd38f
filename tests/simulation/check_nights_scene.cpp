// SPDX-License-Identifier: Apache-2.0
//
// The part of the scene "check" that has nights. A scheduled pool and a cron
// job are down for days, and an operator runs their work by hand and makes up
// or repeats old nights. Locks and dry runs take their names, and are killed.
// What `check` would say is compared with the nights that were done.
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/runner.hpp"
#include "leasehold/unit/reporter.hpp"
#include "leasehold/worker.hpp"

#include "simulation/bystander.hpp"
#include "simulation/users.hpp"

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

class check_nights_scene : public node_program {
public:
  explicit check_nights_scene(const run_options& how)
    : luck_(dice{how.seed}.split()), world_(how, make_plan()) {
    // nop
  }

  run_report play() {
    go_to(std::chrono::ceil<std::chrono::days>(now()) + 12h);
    night_ = covered_ = std::chrono::floor<std::chrono::days>(now()) + 2h;
    switch_pool();
    auto cron_works = true;
    for (int i = 0; i < 10; ++i) {
      if (luck_.chance(0.4))
        switch_pool();
      go_to(night_ += 24h);
      if (cron_works)
        run("cron", night_ - 2h);
      cron_works ^= luck_.chance(0.3);
      go_to(night_ + 7h);
      judge();
      for (auto count = luck_.between(0, 2); count > 0; --count) {
        operate();
        judge();
        take_without_run(world_, 2, luck_,
                         luck_.chance(0.5) ? "cron" : "pooled");
        judge();
      }
    }
    return world_.report();
  }

  std::vector<caf::actor> spawn_users(caf::actor_system& sys, site& at,
                                      const lease_actor& lease) override {
    auto work = worker_from(
      [this](caf::event_based_actor* self, const assignment& job) {
        auto result = succeeded();
        if (job.tok.work_id() == "cron")
          result.note.late_after = cron_limit;
        count_success(job.tok.work_id(), duration{job.info.due_us});
        finish(self, job, result);
        return caf::behavior{};
      });
    auto random = std::make_shared<dice_source>(at.luck.split());
    if (at.outside.name_of(at.me).starts_with("hand")) {
      runner_options options{.lease = lease, .work = work, .random = random};
      options.policy.keeps_schedule = options.policy.runs_again = true;
      auto runner = *spawn_runner(sys, options);
      at.own(runner.address());
      at.own(sys
               .spawn([this, runner](caf::event_based_actor* self) {
                 post(self, 0).send(caf::actor{self});
                 return caf::behavior{[=, this](int) {
                   if (auto call = std::exchange(call_, {}))
                     post_anon(runner, *call);
                   post(self, 0).delay(500ms).send(caf::actor{self});
                 }};
               })
               .address());
      return {};
    }
    if (!has_pool_)
      return {};
    pool_options options;
    options.lease = lease;
    options.work_ids = {"pooled"};
    options.work = work;
    options.random = random;
    options.fleet
      = {.name = "p", .schedule = fleet::schedule{"0 2 * * *", "UTC"}};
    auto pool = *spawn_pool(sys, options);
    at.own(pool.address());
    return {spawn_pool_user(sys, at, pool, options.work_ids, 0)};
  }

private:
  static constexpr duration cron_limit = 26h;

  plan make_plan() {
    plan what;
    what.luck = luck_.split();
    what.ttl = 4s;
    what.in_bursts = what.in_order = 0.5;
    for (const auto* name : {"member", "hand"}) {
      auto& x = what.nodes.emplace_back();
      x.holder_id = name;
      x.ttl = what.ttl;
      x.seed = luck_.next();
      x.program = {std::shared_ptr<void>{}, this};
    }
    return what;
  }

  duration now() {
    return duration{world_.outside().store_time()};
  }

  void pass(ticks time) {
    world_.run_until(world_.outside().now() + time);
  }

  void go_to(duration time) {
    world_.outside().begin(
      {fault_kind::clock_forward, 0, (time - now()).count() * microsecond});
    pass(8 * second);
  }

  void switch_pool() {
    has_pool_ = !has_pool_;
    world_.restart(0);
    pass(8 * second);
  }

  void run(const char* work_id, duration due) {
    call_ = run_work{.work_id = work_id, .due_us = due.count()};
    pass(second);
  }

  void operate() {
    auto night = night_ - luck_.between(0, 5) * 24h;
    if (luck_.chance(0.3)) {
      run("cron", night - 2h);
    } else if (luck_.chance(0.4)) {
      // The runner would repeat a night that was done.
      if (!done_.contains(night))
        run("pooled", night);
    } else if (has_pool_) {
      mortal_command command{world_, 2, 1000};
      std::ignore = fleet::trigger(command, {.work_id = "pooled", .wait = true},
                                   command.waiter());
    } else {
      for (auto count = luck_.chance(0.3) ? 11 : 1; count > 0; --count)
        run("pooled", 0s);
    }
  }

  void count_success(const std::string& work_id, duration due) {
    if (work_id == "cron") {
      if (now() - due <= cron_limit + 36h && due > cron_night_)
        cron_ran_ = now();
      cron_night_ = std::max(cron_night_, due);
      return;
    }
    if (due != 0s && !done_.insert(due).second)
      world_.complain("once", work_id,
                      internal::rfc3339(due.count()) + " ran twice");
    covered_ = std::max(covered_, due == 0s ? night_ : due);
  }

  void judge() {
    auto got = world_.outside().list_now(fleet::overview_query());
    for (auto& x : fleet::to_overview(got, fleet::to_view(got)).units) {
      auto is_missing = x.work_id == "cron" ? now() - cron_ran_ > cron_limit
                                            : covered_ < night_;
      if (is_missing != internal::is_trouble(x.condition))
        world_.complain("check", x.work_id,
                        "it is " + to_string(x.condition) + " at "
                          + internal::rfc3339(got.now_us) + ", and its night "
                          + (is_missing ? "is missing" : "was done"));
    }
  }

  dice luck_;
  bool has_pool_ = false;
  std::optional<run_work> call_;
  /// The latest due time, and the latest one for which "pooled" has run.
  duration night_{0};
  duration covered_{0};
  std::set<duration> done_;
  /// When "cron" last ran for a night that was recent and its latest so far.
  duration cron_ran_{0};
  duration cron_night_{0};
  stage world_;
};

} // namespace

run_report simulate_check_nights(const run_options& how) {
  return check_nights_scene{how}.play();
}

} // namespace leasehold::proof

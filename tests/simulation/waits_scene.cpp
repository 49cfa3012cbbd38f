// SPDX-License-Identifier: Apache-2.0
//
// Loops and crowds wait for a plain lock and for a semaphore, on a store
// without notifications. Some waiters give up, and some die with their
// processes.
#include "leasehold/runner.hpp"
#include "leasehold/worker.hpp"

#include "simulation/stage.hpp"
#include "simulation/users.hpp"

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

class waits_scene : public node_program {
public:
  run_report play(const run_options& how) {
    dice luck{dice{how.seed}.next()};
    places_ = static_cast<std::uint32_t>(luck.between(1, 4));
    plan what;
    what.luck = luck.split();
    what.ttl = 4s;
    what.same_names = true;
    what.in_bursts = 0.8;
    what.in_order = 0.5;
    for (const auto* name : {"loop", "crowd-1", "crowd-2", "crowd-3"}) {
      auto& x = what.nodes.emplace_back();
      x.holder_id = name;
      x.ttl = what.ttl;
      x.seed = luck.next();
      x.program = {std::shared_ptr<void>{}, this};
    }
    stage world{how, std::move(what)};
    ticks time = 0;
    while (time < 10 * second) {
      world.run_until(time += luck.between(millisecond, 4 * second));
      fault x{
        std::array{fault_kind::crash, fault_kind::pause, fault_kind::cut}.at(
          luck.below(3)),
        0, luck.between(millisecond, 7 * second), luck.below(4)};
      world.begin(x);
      if (x.kind == fault_kind::cut)
        world.outside().after(x.lasts, [&world, x] { world.outside().end(x); });
    }
    world.run_until(time += 8 * second);
    // The faults are over. The scene goes on while each name with waiters gives
    // one of them a turn within 10 s.
    served_at_ = {{"lock", time}, {"semaphore", time}};
    auto waits = [](auto& x) { return x.second > 0; };
    auto starves = [&](auto& x) {
      return waits(x) && time - served_at_[x.first.second] > 10 * second;
    };
    while (std::ranges::any_of(unserved_, waits)
           && std::ranges::none_of(unserved_, starves))
      world.run_until(time += second);
    for (auto& [who, count] : unserved_)
      if (count > 0)
        world.complain("fair", who.second,
                       std::to_string(count) + " waiters of " + who.first
                         + " starve");
    return world.report();
  }

  std::vector<caf::actor> spawn_users(caf::actor_system& sys, site& at,
                                      const lease_actor& lease) override {
    auto process = at.outside.name_of(at.me);
    process.resize(process.find('#'));
    auto is_loop = process == "loop";
    for (auto places : {std::uint32_t{0}, places_}) {
      std::string name = places == 0 ? "lock" : "semaphore";
      // The loop always has a caller that waits for the next release.
      auto callers = is_loop ? places + 2 : at.luck.between(1, 4 + 4 * places);
      auto& unserved = unserved_[{process, name}] = callers;
      runner_options options{
        .lease = lease,
        .work = worker_from(
          [=, this, &at](caf::event_based_actor* self, const assignment& job) {
            count_holder(self, at, job, name, std::max(places, 1u));
            post(self, 1)
              .delay(is_loop ? at.pause(0.1, 0.15) : at.pause(0.01, 0.05))
              .send(caf::actor{self});
            return caf::behavior{[=](int) { finish(self, job, succeeded()); }};
          }),
        .random = std::make_shared<dice_source>(at.luck.split()),
        .obeys_wishes = false};
      auto impatient = *spawn_runner(sys, options);
      options.policy.repeat = [&, is_loop](auto& id, const auto& run,
                                           bool) -> std::optional<duration> {
        if (run.code != ec::none || at.is_dead)
          return 100ms;
        if (unserved-- > 0)
          served_at_[id] = at.outside.now();
        return is_loop ? std::optional{duration{0}} : std::nullopt;
      };
      auto runner = *spawn_runner(sys, options);
      at.own(impatient.address());
      at.own(runner.address());
      for (std::int64_t i = 0; i < callers; ++i) {
        run_work call{.work_id = name, .wait = true, .places = places};
        post_anon(runner, call);
        call.timeout = at.pause(0.0001, 0.5);
        if (at.luck.chance(0.3))
          post_anon(impatient, call);
      }
    }
    return {};
  }

private:
  void count_holder(caf::event_based_actor* self, site& at,
                    const assignment& job, const std::string& name,
                    std::uint32_t most) {
    at.own(self->address());
    auto& windows = windows_[name];
    windows.insert(job.window);
    self->attach_functor([&windows, own = job.window] { windows.erase(own); });
    auto count = std::ranges::count_if(windows, &lease_window::held);
    if (!at.is_dead && count > most)
      at.outside.complain("places", name,
                          std::to_string(count) + " are at work");
  }

  std::uint32_t places_ = 1;
  /// By name, the windows of the living workers.
  std::map<std::string, std::set<lease_window_ptr>> windows_;
  /// By process and name, how many callers have not had their turn.
  std::map<std::pair<std::string, std::string>, std::int64_t> unserved_;
  /// By name, when one of those callers last had its turn.
  std::map<std::string, ticks> served_at_;
};

} // namespace

run_report simulate_waits(const run_options& how) {
  return waits_scene{}.play(how);
}

} // namespace leasehold::proof

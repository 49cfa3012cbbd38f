// SPDX-License-Identifier: Apache-2.0
//
// This program measures callers that are written as users would write them,
// with every option at its default. If PAUSE is given, each caller sleeps
// between two rounds for a random time whose mean is PAUSE seconds.
#include "leasehold/blocking.hpp"
#include "leasehold/leasehold.hpp"
#include "leasehold/lock.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <deque>
#include <mutex>
#include <random>
#include <thread>

namespace {

using namespace leasehold;
using std::chrono::steady_clock;
using seconds = std::chrono::duration<double>;

[[noreturn]] void give_up(const std::string& why) {
  std::fprintf(stderr, "%s\n", why.c_str());
  std::_Exit(1);
}

struct caller {
  /// Records how long this round took, and returns the pause before the next.
  duration end_round() {
    std::lock_guard guard{mtx};
    took.push_back(seconds{steady_clock::now() - began}.count());
    return std::chrono::duration_cast<duration>(
      mean_pause * std::exponential_distribution{}(random));
  }

  std::string work_id;
  bool cycles = false;
  seconds mean_pause{0};
  std::minstd_rand random{std::random_device{}()};
  token tok;
  steady_clock::time_point began;
  std::mutex mtx;
  std::vector<double> took;
};

void act(caf::event_based_actor* self, const lease_actor& lease, caller* x) {
  auto call = [=](auto request, auto then) {
    post(self, std::move(request))
      .request(lease, caf::infinite)
      .then(then, [](const caf::error& why) { give_up(render(why)); });
  };
  auto again = [=](const confirmation&) {
    if (auto pause = x->end_round(); pause > duration::zero())
      post(self, 0).delay(pause).send(caf::actor{self});
    else
      act(self, lease, x);
  };
  x->began = steady_clock::now();
  if (!x->tok.empty())
    return call(checkpoint_request{x->tok, std::string(100, 'x')}, again);
  call(acquire_request{x->work_id}, [=](const grant& got) {
    if (x->cycles)
      return call(release_request{got.tok, exit_mode::finished}, again);
    x->tok = got.tok;
    act(self, lease, x);
  });
}

void block(blocking::client* leases, caller* x) {
  for (blocking::held_lease held;;
       std::this_thread::sleep_for(x->end_round())) {
    x->began = steady_clock::now();
    if (!held.held())
      held = leases->acquire(x->work_id).value();
    if (x->cycles)
      held.release(exit_mode::finished).value();
    else
      held.checkpoint(std::string(100, 'x')).value();
  }
}

void take_turns(const lock_manager* locks, caller* x) {
  for (named_lock lock{*locks, x->work_id};;
       std::this_thread::sleep_for(x->end_round())) {
    x->began = steady_clock::now();
    const std::scoped_lock held{lock};
  }
}

[[noreturn]] void measure(std::deque<caller>& all, seconds span) {
  auto collect = [&](seconds time) {
    std::this_thread::sleep_for(time);
    std::vector<double> took;
    for (auto& x : all) {
      std::lock_guard guard{x.mtx};
      took.insert(took.end(), x.took.begin(), x.took.end());
      x.took.clear();
    }
    return took;
  };
  collect(seconds{0.5});
  auto took = collect(span);
  if (took.empty())
    give_up("no call was answered");
  std::ranges::sort(took);
  std::printf(R"({"per_second": %g, "p50_seconds": %g, "p99_seconds": %g})"
              "\n",
              static_cast<double>(took.size()) / span.count(),
              took[took.size() / 2], took[took.size() * 99 / 100]);
  std::fflush(stdout);
  std::_Exit(0);
}

} // namespace

int main(int argc, char** argv) try {
  std::vector<std::string> args{argv + 1, argv + argc};
  if (args.size() < 5)
    give_up("Usage: callers URL actors|threads|locks cycle|checkpoint CALLERS "
            "SECONDS [PAUSE]");
  std::deque<caller> all(std::stoul(args[3]));
  for (auto i = 0; auto& x : all) {
    x.work_id
      = "callers-" + std::to_string(getpid()) + "-" + std::to_string(i++);
    x.cycles = args[2] == "cycle";
    x.mean_pause = seconds{args.size() > 5 ? std::stod(args[5]) : 0};
  }
  seconds span{std::stod(args[4])};
  if (args[1] == "threads") {
    blocking::client leases{args[0], {.holder_id = "a"}};
    for (auto& x : all)
      std::thread{block, &leases, &x}.detach();
    measure(all, span);
  }
  if (args[1] == "locks") {
    lock_manager locks{args[0]};
    for (auto& x : all)
      std::thread{take_turns, &locks, &x}.detach();
    measure(all, span);
  }
  lease_system sys;
  auto lease = *open_lease(sys, args[0], {.holder_id = "a"});
  for (auto& each : all)
    sys.spawn([lease, x = &each](caf::event_based_actor* self) {
      act(self, lease, x);
      return caf::behavior{[=](int) { act(self, lease, x); }};
    });
  measure(all, span);

} catch (const std::exception& error) {

  give_up(error.what());
}

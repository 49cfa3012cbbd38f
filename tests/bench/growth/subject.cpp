// SPDX-License-Identifier: Apache-2.0
//
// `growth_subject KIND COUNT RENEW_SECONDS` starts and stops so many things of
// one kind on the memory store, for run.py. It waits for a line of input after
// each phase.
#include "leasehold/leasehold.hpp"

#include <iostream>
#include <latch>
#include <map>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

void end_phase(const char* name) {
  std::cout << name << '\n' << std::flush;
  std::cin.ignore();
}

[[noreturn]] void give_up(const caf::error& why) {
  std::cerr << render(why) << '\n';
  std::_Exit(1);
}

std::string name_of(std::uint32_t i) {
  return "unit-" + std::to_string(i);
}

class subject {
public:
  subject(std::uint32_t count, std::chrono::seconds renew)
    : count_(count), renew_(renew), started_(count) {
    // nop
  }

  void leases() {
    for (std::uint32_t i = 0; i < count_; ++i)
      send(acquire_request{name_of(i)});
    std::vector<token> held;
    while (held.size() < count_)
      held.push_back(take<grant>().tok);
    release(held);
  }

  void places() {
    std::vector<token> held;
    while (held.size() < count_) {
      send(acquire_request{.work_id = "gate", .places = count_});
      held.push_back(take<grant>().tok);
    }
    release(held);
  }

  void waiters() {
    wait_in_line(0);
  }

  void waiters_for_places() {
    wait_in_line(1);
  }

  void runs() {
    auto runner = *spawn_runner(
      sys_, {.lease = lease_, .work = idle_work(), .random = {}});
    for (std::uint32_t i = 1; i <= count_; ++i)
      post(self_, run_work{.work_id = name_of(i), .ticket = i}).send(runner);
    started_.wait();
    end_phase("started");
    for (std::uint32_t i = 1; i <= count_; ++i)
      post_anon(runner, stop_runs{i});
    for (std::uint32_t i = 0; i < count_; ++i)
      self_->receive([](const run_result&) {}, [](const caf::error&) {});
  }

  void units() {
    pool_options options;
    options.lease = lease_;
    options.work = idle_work();
    for (std::uint32_t i = 0; i < count_; ++i)
      options.work_ids.push_back(name_of(i));
    auto pool = *spawn_pool(sys_, options);
    post_anon(pool, run_pool{});
    started_.wait();
    stop(pool);
  }

  void entities() {
    auto region = *spawn_entities(sys_, {"echo", lease_, idle_work()});
    for (std::uint32_t i = 0; i < count_; ++i)
      post(self_, 1).send(entity(region, name_of(i)));
    for (std::uint32_t i = 0; i < count_; ++i)
      take<int>();
    stop(region);
  }

private:
  template <class Request>
  void send(Request request) {
    post(self_, std::move(request)).send(lease_);
  }

  template <class Answer>
  Answer take() {
    Answer result{};
    self_->receive([&](Answer& x) { result = std::move(x); },
                   [](const caf::error& why) { give_up(why); });
    return result;
  }

  void release(const std::vector<token>& held) {
    end_phase("started");
    for (auto& x : held)
      send(release_request{x, exit_mode::finished});
    for (std::uint32_t i = 0; i < count_; ++i)
      take<confirmation>();
  }

  /// The waiters stop by taking their turns.
  void wait_in_line(std::uint32_t size) {
    for (std::uint32_t i = 0; i <= count_; ++i)
      send(acquire_request{
        .work_id = "gate", .wait = true, .poll = 100ms, .places = size});
    auto held = take<grant>().tok;
    // The answer shows that the lease actor has seen all requests.
    send(renew_request{held});
    take<confirmation>();
    end_phase("started");
    for (std::uint32_t i = 0; i < count_; ++i) {
      post_anon(lease_, release_request{held, exit_mode::finished});
      held = take<grant>().tok;
    }
  }

  decltype(pool_options::work) idle_work() {
    return worker_from(
      [this](caf::event_based_actor*, const assignment&) -> caf::behavior {
        started_.count_down();
        return {[](int x) { return x; }};
      });
  }

  template <class Handle>
  void stop(const Handle& whom) {
    end_phase("started");
    self_->send_exit(whom, caf::exit_reason::user_shutdown);
    self_->wait_for(whom);
  }

  const std::uint32_t count_;
  const std::chrono::seconds renew_;
  std::latch started_;
  lease_system<> sys_;
  caf::scoped_actor self_{sys_};
  lease_actor lease_
    = *open_lease(sys_, "memory:", {.holder_id = "growth", .renew = renew_});
};

} // namespace

int main(int argc, char** argv) try {
  const std::map<std::string, void (subject::*)()> kinds{
    {"leases", &subject::leases},
    {"waiters", &subject::waiters},
    {"places", &subject::places},
    {"waiters-for-places", &subject::waiters_for_places},
    {"runs", &subject::runs},
    {"units", &subject::units},
    {"entities", &subject::entities}};
  if (argc != 4)
    return 64;
  subject own{static_cast<std::uint32_t>(std::stoul(argv[2])),
              std::chrono::seconds{std::stoul(argv[3])}};
  end_phase("ready");
  (own.*kinds.at(argv[1]))();
  end_phase("stopped");
  std::_Exit(0);

} catch (const std::exception& why) {

  std::cerr << why.what() << '\n';
  return 1;
}

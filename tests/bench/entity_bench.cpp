// SPDX-License-Identifier: Apache-2.0
//
// `entity_bench [CAF-OPTION...] URL [PART]` compares requests to entities in
// another process with plain CAF requests and with `leasehold bench`. It also
// measures the memory of an entity. PART selects one measurement: rate, single,
// first, stored or memory, or for alarms punctual, backlog, moved or distant.
#include "leasehold/leasehold.hpp"
#include "leasehold/network/peers.hpp"

#include <caf/io/middleman.hpp>
#include <malloc.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <latch>
#include <mutex>
#include <thread>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

using stopwatch = std::chrono::steady_clock;

constexpr int callers = 1000;
constexpr std::size_t state_bytes = 100;

caf::behavior echo(caf::event_based_actor* self, const assignment& job) {
  return {[](int n) { return n; },
          [self, job](bool) {
            return store_then(self, job, std::string(state_bytes, 'x'), 0);
          }};
}

/// Returns the wall-clock time `later` from now, in microseconds. The store
/// runs on this machine, so the result is also a time on the store's clock.
std::int64_t wall_us(duration later) {
  return (std::chrono::system_clock::now() + later).time_since_epoch() / 1us;
}

/// Records how late each alarm of this process fired, and when the first and
/// the last alarm did.
struct {
  std::mutex mtx;
  std::vector<duration> delays;
  stopwatch::time_point first;
  stopwatch::time_point last;
} fired;

/// This entity stores a state for every message. An integer message sets its
/// alarm to that time, and the message `true` sets it to an hour from now.
caf::behavior alarm_entity(caf::event_based_actor* self,
                           const assignment& job) {
  auto store
    = [=] { return store_then(self, job, std::string(state_bytes, 'x'), 0); };
  return {[=](std::int64_t at_us) {
            set_entity_alarm(job, entity_time{duration{at_us}});
            return store();
          },
          [=](bool moves) {
            if (moves)
              set_entity_alarm(job, 1h);
            return store();
          },
          [=](const entity_alarm& x) {
            std::lock_guard guard{fired.mtx};
            fired.last = stopwatch::now();
            if (fired.delays.empty())
              fired.first = fired.last;
            fired.delays.emplace_back(wall_us(0s) - x.due_us);
            return store();
          }};
}

lease_actor join(peer_system<>& sys, std::string holder, std::string listen) {
  lease_options me{.holder_id = std::move(holder)};
  me.peers = *open_peers(sys, {std::move(listen)});
  return *open_lease(sys, sys.arguments().at(0), me,
                     backend::schema_policy::apply);
}

int serve(peer_system<>& sys, int pipe) {
  auto plain = sys.spawn([] { return caf::behavior{[](int n) { return n; }}; });
  lease_service service{sys};
  service.add_entities(
    {"echo", join(sys, "server", "127.0.0.1:0"), worker_from(echo)});
  auto port = sys.middleman().publish(plain, 0, "127.0.0.1").value();
  auto code = ::write(pipe, &port, sizeof port) < 0 ? 1 : service.run();
  caf::anon_send_exit(plain, caf::exit_reason::user_shutdown);
  return code;
}

/// Each element holds a receiver and the request to send to it repeatedly.
template <class T>
using calls = std::vector<std::pair<caf::actor, T>>;

template <class T>
void repeat(caf::event_based_actor* self, const std::pair<caf::actor, T>& call,
            int times, std::latch& done) {
  if (times == 0)
    return done.count_down();
  post(self, call.second)
    .request(call.first, caf::infinite)
    .then([=, &call, &done](int) { repeat(self, call, times - 1, done); },
          [](const caf::error& why) {
            std::puts(render(why).c_str());
            std::abort();
          });
}

/// Makes each call `times` times in a row, and returns the requests per second.
/// Each call has its own sending actor, unless `one_actor` is set.
template <class T>
double rate(caf::actor_system& sys, const calls<T>& all, int times,
            bool one_actor = false) {
  std::latch done{static_cast<std::ptrdiff_t>(all.size())};
  auto began = stopwatch::now();
  for (std::size_t i = 0; i < (one_actor ? 1 : all.size()); ++i)
    sys.spawn([&, i](caf::event_based_actor* self) {
      for (auto k = i; k < (one_actor ? all.size() : i + 1); ++k)
        repeat(self, all[k], times, done);
    });
  done.wait();
  std::chrono::duration<double> took = stopwatch::now() - began;
  return static_cast<double>(all.size()) * times / took.count();
}

template <class T>
calls<T> to_entities(const region_actor& region, int first, int count, T what) {
  calls<T> result;
  for (auto i = first; i < first + count; ++i)
    result.emplace_back(entity(region, std::to_string(i)), what);
  return result;
}

template <class F>
double median(F measure) {
  std::array<double, 5> all{};
  std::ranges::generate(all, measure);
  std::ranges::sort(all);
  return all[all.size() / 2];
}

double resident_kib() {
  double pages = 0;
  std::ifstream{"/proc/self/statm"} >> pages >> pages;
  return pages * static_cast<double>(::sysconf(_SC_PAGESIZE)) / 1024;
}

/// Sends `count` requests one after the other, and returns their median time in
/// milliseconds.
template <class Reply, class MakeCall>
double latency(caf::actor_system& sys, int count, MakeCall make) {
  caf::scoped_actor self{sys};
  std::vector<double> all;
  while (count-- > 0) {
    auto [to, what] = make();
    auto began = stopwatch::now();
    post(self, what)
      .request(to, caf::infinite)
      .receive([](const Reply&) {},
               [](caf::error& why) { throw std::runtime_error{render(why)}; });
    all.push_back(static_cast<double>((stopwatch::now() - began) / 1.0ms));
  }
  std::ranges::sort(all);
  return all[all.size() / 2];
}

double rate_of_bench(const std::string& url) {
  ::setenv("LEASEHOLD_STORE", url.c_str(), 1);
  auto own = std::filesystem::read_symlink("/proc/self/exe").parent_path();
  ::setenv("PROGRAM", (own / "../../apps/leasehold").c_str(), 1);
  auto command = R"("$PROGRAM" bench checkpoint --for 2s --callers )"
                 + std::to_string(callers);
  std::unique_ptr<FILE, int (*)(FILE*)> out{::popen(command.c_str(), "r"),
                                            ::pclose};
  double result = 0;
  if (!out || std::fscanf(out.get(), "%*[^\n] checkpoint %lf", &result) != 1)
    throw std::runtime_error{"leasehold bench has printed no rate"};
  return result;
}

void measure_memory(caf::actor_system& sys, const lease_actor& lease) {
  constexpr int active = 100'000;
  auto activate = [&](const region_actor& region, int first, int count) {
    for (auto i = first; i < first + count; i += callers)
      rate(sys, to_entities(region, i, callers, 0), 1);
    return resident_kib();
  };
  entity_options options{"active", lease, worker_from(echo)};
  auto region = *spawn_entities(sys, options);
  auto before = activate(region, 0, callers);
  std::printf("memory of an active entity: %.2f KiB (at most 5)\n",
              (activate(region, callers, active) - before) / active);
  std::printf("stop of them all: %.1f s\n",
              latency<entities_stopped>(sys, 1, [&] {
                return std::pair{region, stop_entities{}};
              }) / 1e3);

  // Idle entities are measured by allocated bytes. Resident memory would hide
  // any growth, because they reuse the memory that the active entities freed.
  options.type = "idle";
  options.idle = 1ms;
  region = *spawn_entities(sys, options);
  auto allocated_after = [&](int first, int count) {
    activate(region, first, count);
    std::this_thread::sleep_for(2s);
    auto heap = ::mallinfo2();
    return static_cast<double>(heap.uordblks + heap.hblkhd);
  };
  before = allocated_after(0, active);
  std::printf("memory of an idle entity: %.1f bytes (none)\n",
              (allocated_after(active, 10 * active) - before) / (10 * active));
}

/// Measures the alarms of entities that run in this process.
class alarm_bench {
public:
  alarm_bench(caf::actor_system& sys, const lease_actor& lease,
              const char* type, duration idle = 2min)
    : sys_(sys), options_{.type = type,
                          .lease = lease,
                          .make = worker_from(alarm_entity),
                          .idle = idle},
      region_(*spawn_entities(sys, options_)) {
    ask_all(-callers, callers, false);
  }

  /// Measures how late alarms fire. The entities have stopped for idleness by
  /// the time that their alarms are due.
  void punctual() {
    constexpr int count = 2000;
    auto all = to_entities(region_, 0, count, wall_us(5s));
    for (int i = 0; auto& x : all)
      x.second += 5000 * std::int64_t{i++};
    rate(sys_, all, 1);
    auto delays = await(count);
    std::printf(
      "delay of 99 %% of alarms: %.1f ms (at most 100; the least is %.1f)\n",
      static_cast<double>(delays[count * 99 / 100] / 1.0ms),
      static_cast<double>(delays[0] / 1.0ms));
  }

  /// Compares the rate of alarms that are all due at once with the rate of
  /// first requests to entities. The handlers of both store a state.
  void backlog() {
    constexpr int count = 100'000;
    ask_all(0, count, false);
    restart(0);
    auto first_requests = ask_all(0, count, false);
    auto at_us = wall_us(static_cast<int>(8 * count / first_requests) * 1s);
    ask_all(0, count, at_us);
    restart(at_us);
    await(count);
    auto alarms
      = count / static_cast<double>((fired.last - fired.first) / 1.0s);
    // The table ages during the measurement, so the baseline is the mean of one
    // run before the alarms and one run after them.
    restart(0);
    first_requests = (first_requests + ask_all(0, count, false)) / 2;
    std::printf("alarms that are due at once, against first requests: %.2f (at "
                "least 0.5; %.0f/s)\n",
                alarms / first_requests, alarms);
  }

  void moved() {
    auto rate_if = [&](bool moves) {
      return rate(sys_, to_entities(region_, moves ? 1 : 0, 1, moves), 2000);
    };
    std::printf("stored requests that move an alarm, against others: %.2f (at "
                "least 0.8)\n",
                median([&] { return rate_if(true) / rate_if(false); }));
  }

  void distant() {
    auto allocated_with = [&](int count) {
      ask_all(0, count, wall_us(7 * 24h));
      restart(0);
      std::this_thread::sleep_for(10s);
      auto heap = ::mallinfo2();
      return static_cast<double>(heap.uordblks + heap.hblkhd);
    };
    auto before = allocated_with(callers);
    std::printf(
      "memory for each of a million alarms next week: %.1f bytes (none)\n",
      (allocated_with(1'000'000) - before) / 1e6);
  }

private:
  /// Sends `what` to `count` entities, and returns the requests per second.
  template <class T>
  double ask_all(int first, int count, T what) {
    auto began = stopwatch::now();
    for (auto i = first; i < first + count; i += callers)
      rate(sys_, to_entities(region_, i, callers, what), 1);
    return count / static_cast<double>((stopwatch::now() - began) / 1.0s);
  }

  /// Stops the region, and starts a new one at the wall-clock time `at_us`. No
  /// process serves the entity type in between.
  void restart(std::int64_t at_us) {
    latency<entities_stopped>(sys_, 1, [&] {
      return std::pair{region_, stop_entities{}};
    });
    std::this_thread::sleep_for(duration{at_us - wall_us(0s)});
    region_ = *spawn_entities(sys_, options_);
    ask_all(-callers, callers, false);
  }

  /// Waits until `count` alarms have fired, and returns their delays in
  /// ascending order.
  static std::vector<duration> await(std::size_t count) {
    for (;; std::this_thread::sleep_for(100ms)) {
      std::lock_guard guard{fired.mtx};
      if (fired.delays.size() >= count) {
        std::ranges::sort(fired.delays);
        return std::exchange(fired.delays, {});
      }
    }
  }

  caf::actor_system& sys_;
  entity_options options_;
  region_actor region_;
};

void measure(peer_system<>& sys, std::uint16_t port) {
  const auto& words = sys.arguments();
  auto wants
    = [&](const char* part) { return words.size() < 2 || words[1] == part; };
  auto lease = join(sys, "client", "127.0.0.1:0");
  auto region = *spawn_entities(sys, {"echo", lease});
  auto plain = sys.middleman().remote_actor("127.0.0.1", port).value();
  auto many = to_entities(region, 0, callers, 0);
  rate(sys, many, 1);
  if (wants("rate"))
    std::printf("rate against plain requests: %.2f (at least 0.6)\n",
                median([&] {
                  return rate(sys, many, 50)
                         / rate(sys, calls<int>(200, {plain, 0}), 250, true);
                }));
  if (wants("single"))
    std::printf("one request: %+.3f ms (at most 0.1)\n", median([&] {
                  return 1e3 / rate(sys, calls<int>{many.front()}, 2000)
                         - 1e3 / rate(sys, calls<int>{{plain, 0}}, 2000);
                }));
  auto name = [n = callers]() mutable { return std::to_string(++n); };
  if (wants("first"))
    std::printf(
      "first request: %+.3f ms beyond an acquire (at most 1)\n", median([&] {
        return latency<int>(sys, 200,
                            [&] {
                              return std::pair{entity(region, name()), 0};
                            })
               - latency<grant>(sys, 200, [&] {
                   return std::pair{lease, acquire_request{name()}};
                 });
      }));
  auto compare_stored = [&](const char* where, const region_actor& via) {
    auto stored = to_entities(via, 0, callers, true);
    rate(sys, stored, 1);
    std::printf(
      "stored, from %s, against bench checkpoint: %.2f (at least 0.6)\n", where,
      median([&] { return rate(sys, stored, 60) / rate_of_bench(words[0]); }));
  };
  if (wants("stored")) {
    compare_stored("another process", region);
    compare_stored("the same process",
                   *spawn_entities(sys, {"near", lease, worker_from(echo)}));
  }
  if (wants("memory"))
    measure_memory(sys, lease);
  if (wants("punctual"))
    alarm_bench{sys, lease, "punctual", 1s}.punctual();
  if (wants("moved"))
    alarm_bench{sys, lease, "moved"}.moved();
  if (wants("backlog"))
    alarm_bench{sys, lease, "backlog"}.backlog();
  if (wants("distant"))
    alarm_bench{sys, lease, "distant", 1ms}.distant();
}

} // namespace

int main(int argc, char** argv) try {
  std::array<int, 2> pipe{};
  if (argc < 2 || ::pipe(pipe.data()) != 0) {
    std::puts("Usage: entity_bench [CAF-OPTION...] URL [PART]");
    return 64;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  auto server = ::fork();
  peer_system sys{argc, argv};
  if (server == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGTERM);
    return serve(sys, pipe[1]);
  }
  ::close(pipe[1]);
  std::uint16_t port = 0;
  if (::read(pipe[0], &port, sizeof port) <= 0)
    return 1;
  measure(sys, port);
  ::kill(server, SIGTERM);
  ::waitpid(server, nullptr, 0);
  return 0;

} catch (const std::exception& error) {

  std::puts(error.what());
  return 1;
}

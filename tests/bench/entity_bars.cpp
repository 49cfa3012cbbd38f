// SPDX-License-Identifier: Apache-2.0
//
// entity_bars URL: requests to entities in another process, beside plain CAF
// requests and plain checkpoints; and what an entity costs.
#include "leasehold/leasehold.hpp"
#include "leasehold/network/peers.hpp"

#include <caf/io/middleman.hpp>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <fstream>
#include <latch>

using namespace leasehold;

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

lease_actor join(caf::actor_system& sys, const char* url, std::string holder,
                 std::string listen) {
  lease_options me{.holder_id = std::move(holder)};
  me.peers = *open_peers(sys, {std::move(listen)});
  return *open_lease(sys, url, me, backend::schema_policy::apply);
}

int serve(const char* url, int pipe) {
  peer_system sys;
  auto plain = sys.spawn([] { return caf::behavior{[](int n) { return n; }}; });
  auto region = *spawn_entities(
    sys, {"echo", join(sys, url, "server", "127.0.0.1:0"), worker_from(echo)});
  auto port = sys.middleman().publish(plain, 0, "127.0.0.1").value();
  auto code
    = ::write(pipe, &port, sizeof port) < 0 ? 1 : entities_main(sys, {region});
  caf::anon_send_exit(plain, caf::exit_reason::user_shutdown);
  return code;
}

/// A request to repeat, and its receiver.
template <class T>
using calls = std::vector<std::pair<caf::actor, T>>;

template <class Reply, class T>
void repeat(caf::event_based_actor* self, const std::pair<caf::actor, T>& call,
            int times, std::latch& done) {
  if (times == 0)
    return done.count_down();
  post(self, call.second)
    .request(call.first, caf::infinite)
    .then([=, &call,
           &done](const Reply&) { repeat<Reply>(self, call, times - 1, done); },
          [](const caf::error& why) {
            std::puts(render(why).c_str());
            std::abort();
          });
}

/// Requests per second, if each call is made `times` in a row by an actor of
/// its own, or else all by the same actor.
template <class Reply = int, class T>
double rate(caf::actor_system& sys, const calls<T>& all, int times,
            bool one_actor = false) {
  std::latch done{static_cast<std::ptrdiff_t>(all.size())};
  auto began = stopwatch::now();
  for (std::size_t i = 0; i < (one_actor ? 1 : all.size()); ++i)
    sys.spawn([&, i](caf::event_based_actor* self) {
      for (auto k = i; k < (one_actor ? all.size() : i + 1); ++k)
        repeat<Reply>(self, all[k], times, done);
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

void measure(const char* url, std::uint16_t port) {
  peer_system sys;
  auto lease = join(sys, url, "client", "");
  auto region = *spawn_entities(sys, {"echo", lease});
  auto plain = sys.middleman().remote_actor("127.0.0.1", port).value();
  auto many = to_entities(region, 0, callers, 0);
  rate(sys, many, 1);
  std::printf("rate against plain requests: %.2f (at least 0.6)\n", median([&] {
                return rate(sys, many, 50)
                       / rate(sys, calls<int>(200, {plain, 0}), 250, true);
              }));
  std::printf("one request: %+.3f ms (at most 0.1)\n", median([&] {
                return 1e3 / rate(sys, calls<int>{many.front()}, 2000)
                       - 1e3 / rate(sys, calls<int>{{plain, 0}}, 2000);
              }));

  caf::scoped_actor self{sys};
  auto acquire = [&, count = 0]() mutable {
    token tok;
    post(self, acquire_request{"plain-" + std::to_string(++count), true})
      .request(lease, caf::infinite)
      .receive([&](const grant& won) { tok = won.tok; }, [](caf::error&) {});
    return tok;
  };
  calls<checkpoint_request> checkpoints;
  auto began = stopwatch::now();
  while (checkpoints.size() < callers)
    checkpoints.emplace_back(
      caf::actor_cast<caf::actor>(lease),
      checkpoint_request{acquire(), std::string(state_bytes, 'x')});
  std::chrono::duration<double, std::milli> acquires = stopwatch::now() - began;
  auto fresh = to_entities(region, callers, callers, 0);
  auto first = 0.0;
  for (auto& call : fresh)
    first += 1e3 / rate(sys, calls<int>{call}, 1);
  std::printf("first request: %+.3f ms beyond an acquire (at most 1)\n",
              (first - acquires.count()) / callers);
  auto stored = to_entities(region, 0, callers, true);
  std::printf(
    "stored against plain checkpoints: %.2f (at least 0.6)\n", median([&] {
      return rate(sys, stored, 20) / rate<confirmation>(sys, checkpoints, 20);
    }));
  for (auto& [to, what] : checkpoints)
    post_anon(lease, forget_request{what.tok});
}

void measure_memory(const char* url) {
  constexpr int active = 100'000;
  lease_system sys;
  auto region = *spawn_entities(
    sys, {"local", *open_lease(sys, url, "local"), worker_from(echo)});
  rate(sys, to_entities(region, 0, callers, 0), 1);
  auto before = resident_kib();
  for (int i = callers; i <= active; i += callers)
    rate(sys, to_entities(region, i, callers, 0), 1);
  std::printf("memory of an active entity: %.2f KiB (at most 5)\n",
              (resident_kib() - before) / active);
}

} // namespace

int main(int argc, char** argv) try {
  std::array<int, 2> pipe{};
  if (argc != 2 || ::pipe(pipe.data()) != 0) {
    std::puts("Usage: entity_bars URL");
    return 64;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  auto server = ::fork();
  if (server == 0)
    return serve(argv[1], pipe[1]);
  ::close(pipe[1]);
  std::uint16_t port = 0;
  if (::read(pipe[0], &port, sizeof port) <= 0)
    return 1;
  measure(argv[1], port);
  ::kill(server, SIGTERM);
  ::waitpid(server, nullptr, 0);
  measure_memory(argv[1]);
  return 0;

} catch (const std::exception& error) {

  std::puts(error.what());
  return 1;
}

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/bench/load.hpp"

#include "leasehold/backend_actor.hpp"
#include "leasehold/bench/caller.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/lease_system.hpp"

#include <algorithm>
#include <ctime>
#include <random>
#include <stdexcept>
#include <thread>
#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;
using std::chrono::duration_cast;
using std::chrono::steady_clock;

// The ttl is longer than the setup of any measurement takes.
constexpr duration bench_ttl = 1min;

// For each reply, CAF searches all open requests of an actor. So a larger batch
// is divided among several actors.
constexpr std::size_t most_open_calls = 1000;

/// Measures the elapsed time and the processor time of one measurement.
struct stopwatch {
  steady_clock::time_point began = steady_clock::now();
  std::clock_t cpu_began = std::clock();

  void finish(std::vector<load_figures>& all) const {
    auto seconds
      = std::chrono::duration<double>(steady_clock::now() - began).count();
    auto cpu = static_cast<double>(std::clock() - cpu_began) / CLOCKS_PER_SEC;
    for (auto& x : all) {
      x.seconds = seconds;
      x.cpu_seconds = cpu;
      std::sort(x.took.begin(), x.took.end());
    }
  }
};

std::string made_up_state(std::size_t size, bool is_json) {
  std::minstd_rand random{std::random_device{}()};
  std::string bytes;
  for (std::size_t i = 0; bytes.size() < size; ++i)
    if (is_json)
      bytes += R"({"partition":)" + std::to_string(i) + R"(,"offset":)"
               + std::to_string(random() % 1'000'000)
               + R"(,"status":"running"},)";
    else
      bytes += static_cast<char>(random() >> 8);
  bytes.resize(size);
  return bytes;
}

/// One holder in the benchmark: a LEASE with store sessions of its own.
class bench_holder {
public:
  bench_holder(caf::actor_system& sys, const backend::store_source& source,
               const load_options& options, const std::string& holder_id)
    : store_(source.single_writer()
               ? spawn_backend(sys, source.open())
               : internal::spawn_backends(
                 sys, [&source] { return source.open(); }, options.sessions)) {
    lease_options terms;
    terms.holder_id = holder_id;
    terms.ttl = bench_ttl;
    auto made = spawn_lease(sys, store_, terms);
    if (!made)
      throw std::runtime_error("cannot start: " + render(made.error()));
    lease_ = std::move(*made);
  }

  bench_holder(const bench_holder&) = delete;
  bench_holder& operator=(const bench_holder&) = delete;

  ~bench_holder() {
    caf::anon_send_exit(lease_, caf::exit_reason::user_shutdown);
    caf::anon_send_exit(store_, caf::exit_reason::user_shutdown);
  }

  const lease_actor& lease() const {
    return lease_;
  }

private:
  backend_actor store_;
  lease_actor lease_;
};

/// Deletes the records of the units. Returns how many could not be deleted.
std::size_t delete_records(caf::actor_system& sys, const lease_actor& lease,
                           std::vector<bench_unit> units) {
  auto is_gone = [](const bench_unit& x) { return x.tok.empty(); };
  // Give up after an outage, since each further round would only wait for the
  // store again.
  auto answers = [](const load_report& x) { return !is_outage(x.why.code); };
  std::erase_if(units, is_gone);
  run_callers(sys, {lease, {bench_call::forget}, most_open_calls, {}, answers},
              units, 1);
  std::erase_if(units, is_gone);
  return units.size();
}

load_report run_calls(caf::actor_system& sys,
                      const backend::store_source& source, load_kind kind,
                      const load_options& options,
                      const std::atomic<bool>& stop) {
  bench_holder us{sys, source, options, options.holder_id};
  std::vector<bench_unit> units(options.leases);
  for (std::size_t i = 0; i < units.size(); ++i)
    units[i].work_id = options.prefix + std::to_string(i);
  std::atomic<bool> has_failed{false};
  auto end = steady_clock::time_point::max();
  auto goes_on = [&](const load_report& x) {
    if (!x.why.ok())
      has_failed = true;
    return !has_failed && !stop && steady_clock::now() < end;
  };
  auto state = made_up_state(options.state_bytes, options.has_json_states);
  auto parts = (options.batch + most_open_calls - 1) / most_open_calls;
  auto actors = options.callers * parts;
  caller_plan plan{us.lease(),
                   {bench_call::acquire, bench_call::release},
                   options.batch / parts,
                   state,
                   goes_on,
                   true};
  load_report report;
  if (kind != load_kind::cycle) {
    plan.calls
      = {kind == load_kind::renew ? bench_call::renew : bench_call::checkpoint};
    report = run_callers(
      sys, {us.lease(), {bench_call::acquire}, most_open_calls, {}, goes_on},
      units, 1);
  }
  report.figures = no_figures(plan);
  // Run one round as a warm-up and discard its times, since it may have had to
  // connect.
  end = {};
  if (!has_failed && !stop)
    report = run_callers(sys, plan, units, actors);
  for (auto& x : report.figures)
    x.took.clear();
  if (!has_failed && !stop) {
    stopwatch watch;
    end = watch.began + options.span;
    report = run_callers(sys, plan, units, actors);
    watch.finish(report.figures);
  }
  report.left_behind = delete_records(sys, us.lease(), std::move(units));
  return report;
}

load_report run_handoffs(caf::actor_system& sys,
                         const backend::store_source& source,
                         const load_options& options,
                         const std::atomic<bool>& stop) {
  bench_holder bench_holders[]
    = {{sys, source, options, options.holder_id + "/a"},
       {sys, source, options, options.holder_id + "/b"}};
  load_report report;
  report.figures = {{"handoff", {}}};
  auto& took = report.figures.front().took;
  caf::scoped_actor self{sys};
  auto fail = [&](const caf::error& err) { take_failure(report, err); };
  token held;
  auto take = [&](grant& got) { held = std::move(got.tok); };
  acquire_request request{
    .work_id = options.prefix + "handoff", .wait = true, .poll = 1s};
  post(self, request)
    .request(bench_holders[0].lease(), caf::infinite)
    .receive(take, fail);
  stopwatch watch;
  std::size_t holder = 0;
  // The first handover is not measured, because the waiting side only then
  // begins to listen for releases.
  for (auto counts = false; report.why.ok() && !stop; counts = true) {
    if (took.empty())
      watch = {};
    else if (steady_clock::now() >= watch.began + options.span)
      break;
    auto next = post(self, request)
                  .request(bench_holders[1 - holder].lease(), caf::infinite);
    // Give the other holder time to find the lease held and start waiting.
    std::this_thread::sleep_for(5ms);
    auto began = steady_clock::now();
    auto released = post(self, release_request{held, exit_mode::finished})
                      .request(bench_holders[holder].lease(), caf::infinite);
    // NOLINTNEXTLINE(performance-move-const-arg): CAF 1.x needs an rvalue.
    std::move(next).receive(take, fail);
    if (counts)
      took.push_back(duration_cast<duration>(steady_clock::now() - began));
    // NOLINTNEXTLINE(performance-move-const-arg): CAF 1.x needs an rvalue.
    std::move(released).receive([](const confirmation&) {}, fail);
    holder = 1 - holder;
  }
  watch.finish(report.figures);
  if (!held.empty())
    post(self, forget_request{held})
      .request(bench_holders[holder].lease(), caf::infinite)
      .receive([](const confirmation&) {},
               [&](const caf::error& err) {
                 if (code_of(err) != ec::fenced)
                   ++report.left_behind;
               });
  return report;
}

} // namespace

load_report run_load(const backend::store_source& source, load_kind kind,
                     const load_options& options,
                     const std::atomic<bool>& stop) {
  lease_system sys;
  return kind == load_kind::handoff
           ? run_handoffs(sys, source, options, stop)
           : run_calls(sys, source, kind, options, stop);
}

} // namespace leasehold::app

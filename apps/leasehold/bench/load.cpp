// SPDX-License-Identifier: Apache-2.0
#include "leasehold/bench/load.hpp"

#include "leasehold/backend_actor.hpp"
#include "leasehold/bench/burst.hpp"
#include "leasehold/lease_actor.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <functional>
#include <future>
#include <random>
#include <stdexcept>
#include <thread>
#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;
using std::chrono::duration_cast;
using std::chrono::steady_clock;

// Longer than any measurement takes to begin.
constexpr duration bench_ttl = 1min;

double cpu_seconds() {
  rusage use{};
  getrusage(RUSAGE_SELF, &use);
  auto seconds = [](const timeval& x) {
    return static_cast<double>(x.tv_sec) + static_cast<double>(x.tv_usec) / 1e6;
  };
  return seconds(use.ru_utime) + seconds(use.ru_stime);
}

void take_failure(load_report& to, const caf::error& err) {
  if (to.code != ec::none)
    return;
  to.code = code_of(err);
  to.also = also_of(err);
  to.detail = detail_of(err);
}

/// Counts time and calls of one measurement.
class stopwatch {
public:
  void start() {
    began_ = steady_clock::now();
    cpu_ = cpu_seconds();
  }

  steady_clock::time_point began() const {
    return began_;
  }

  void finish(std::vector<load_figures>& all) const {
    auto seconds
      = std::chrono::duration<double>(steady_clock::now() - began_).count();
    auto cpu = cpu_seconds() - cpu_;
    for (auto& x : all) {
      x.seconds = seconds;
      x.cpu_seconds = cpu;
      std::sort(x.took.begin(), x.took.end());
    }
  }

private:
  steady_clock::time_point began_;
  double cpu_ = 0;
};

/// Bytes that differ from call to call.
class state_maker {
public:
  state_maker(std::size_t size, bool is_json) {
    std::minstd_rand random{std::random_device{}()};
    for (std::size_t i = 0; bytes_.size() < size; ++i)
      if (is_json)
        bytes_ += R"({"partition":)" + std::to_string(i) + R"(,"offset":)"
                  + std::to_string(random() % 1'000'000)
                  + R"(,"status":"running"},)";
      else
        bytes_ += static_cast<char>(random() >> 8);
    bytes_.resize(size);
  }

  const std::string& next() {
    ++count_;
    for (std::size_t i = 0; i < std::min(bytes_.size(), sizeof count_); ++i)
      bytes_[i] = static_cast<char>(count_ >> (8 * i));
    return bytes_;
  }

private:
  std::string bytes_;
  std::uint64_t count_ = 0;
};

/// All callers of one load. Begins to measure when all of them have what they
/// need, and ends when the last one has given back what it had.
class load_actor : public caf::event_based_actor {
public:
  load_actor(caf::actor_config& cfg, lease_actor lease, load_kind kind,
             const load_options* options, const std::atomic<bool>* stop,
             std::promise<load_report>* answer)
    : caf::event_based_actor(cfg), lease_(std::move(lease)), kind_(kind),
      options_(*options), stop_(*stop), done_(*answer),
      states_(options_.state_bytes, options_.has_json_states),
      callers_(options_.callers) {
    // nop
  }

  const char* name() const override {
    return "leasehold.load";
  }

protected:
  caf::behavior make_behavior() override {
    for (std::size_t i = 0; i < options_.leases; ++i)
      callers_[i % callers_.size()].units.push_back(
        {options_.prefix + std::to_string(i), {}});
    switch (kind_) {
      case load_kind::renew:
        report_.figures = {{"renew", {}}};
        break;
      case load_kind::checkpoint:
        report_.figures = {{"checkpoint", {}}};
        break;
      default:
        report_.figures = {{"acquire", {}}, {"release", {}}};
    }
    if (kind_ == load_kind::cycle)
      begin();
    else
      prepare();
    return {[](const internal::task& x) { x.run(); }};
  }

private:
  struct unit {
    std::string work_id;
    token tok;
  };

  struct caller {
    std::vector<unit> units;
    /// Of the units that are used next.
    std::size_t first = 0;
    burst calls;
    bool releases = false;
    /// It makes at least one round that counts, however short the span.
    bool has_begun = false;
    steady_clock::time_point began;

    /// Of a call in this round.
    unit& unit_at(std::size_t i) {
      return units[(first + i) % units.size()];
    }
  };

  bool is_over() const {
    return !may_go_on()
           || steady_clock::now() >= watch_.began() + options_.span;
  }

  /// What to do for all units, before or after the measurement.
  struct chore {
    /// A request, or an empty message.
    std::function<caf::message(unit&)> ask;
    std::function<void(unit&, caf::message&)> on_answer;
    std::function<void()> after;
  };

  /// A thousand at a time, so that a stop or an outage spares the rest.
  void visit_units(const chore& job, std::size_t from = 0) {
    std::vector<unit*> asked;
    std::vector<caf::message> requests;
    for (; from < options_.leases && asked.size() < 1000; ++from) {
      auto& u = callers_[from % callers_.size()].units[from / callers_.size()];
      if (auto what = job.ask(u); !what.empty()) {
        asked.push_back(&u);
        requests.push_back(std::move(what));
      }
    }
    if (asked.empty())
      return job.after();
    chores_.send(this, lease_, std::move(requests), [=, this](auto& answers) {
      for (std::size_t i = 0; i < asked.size(); ++i)
        job.on_answer(*asked[i], answers[i].content);
      visit_units(job, from);
    });
  }

  bool may_go_on() const {
    return report_.code == ec::none && !stop_;
  }

  /// Leases that are held all the time.
  void prepare() {
    visit_units(
      {[this](unit& u) { return may_go_on() ? claim(u) : caf::message{}; },
       [this](unit& u, caf::message& got) { take_answer(u, got); },
       [this] { may_go_on() ? begin() : clean_up(); }});
  }

  void begin() {
    watch_.start();
    missing_ = callers_.size();
    for (auto& c : callers_) {
      c.has_begun = false;
      next(c);
    }
  }

  void next(caller& c) {
    // What was acquired is released first.
    if (c.has_begun && (!counts_ || is_over()) && !c.releases) {
      if (--missing_ == 0)
        finish_rounds();
      return;
    }
    c.has_begun = true;
    c.began = steady_clock::now();
    std::vector<caf::message> requests(
      std::min(options_.batch, c.units.size()));
    for (std::size_t i = 0; i < requests.size(); ++i)
      requests[i] = call(c.unit_at(i), c.releases);
    c.calls.send(this, lease_, std::move(requests),
                 [this, &c](auto& answers) { end_round(c, answers); });
  }

  void end_round(caller& c, std::vector<burst::answer>& answers) {
    auto& to = report_.figures[c.releases ? 1 : 0];
    for (std::size_t i = 0; i < answers.size(); ++i)
      if (!take_answer(c.unit_at(i), answers[i].content))
        ++to.failed;
      else if (counts_)
        to.took.push_back(duration_cast<duration>(answers[i].at - c.began));
    if (kind_ == load_kind::cycle)
      c.releases = !c.releases;
    if (!c.releases)
      c.first = (c.first + answers.size()) % c.units.size();
    next(c);
  }

  /// The first round of all callers does not count: it may have had to connect.
  void finish_rounds() {
    if (!std::exchange(counts_, true) && may_go_on()) {
      begin();
      return;
    }
    watch_.finish(report_.figures);
    clean_up();
  }

  caf::message call(const unit& u, bool releases) {
    if (kind_ == load_kind::renew)
      return caf::make_message(renew_request{u.tok});
    if (kind_ == load_kind::checkpoint)
      return caf::make_message(checkpoint_request{u.tok, states_.next()});
    if (releases)
      return caf::make_message(release_request{u.tok, exit_mode::finished});
    return claim(u);
  }

  static caf::message claim(const unit& u) {
    acquire_request what;
    what.work_id = u.work_id;
    return caf::make_message(std::move(what));
  }

  /// Returns whether the call has succeeded.
  bool take_answer(unit& u, caf::message& got) {
    if (got.empty())
      return true;
    auto* won = internal::content_as<grant>(got);
    if (won != nullptr)
      u.tok = std::move(won->tok);
    else
      take_failure(report_, got.get_as<caf::error>(0));
    return won != nullptr;
  }

  /// Deletes by token: what belongs to anybody else is not touched.
  void clean_up() {
    auto ask = [this](unit& u) {
      if (u.tok.empty())
        return caf::message{};
      // Each further try would wait for the store as long.
      if (is_store_down_) {
        ++report_.left_behind;
        return caf::message{};
      }
      return caf::make_message(forget_request{u.tok});
    };
    auto on_answer = [this](unit&, caf::message& got) {
      auto* err = internal::content_as<caf::error>(got);
      if (err == nullptr || code_of(*err) == ec::fenced)
        return;
      ++report_.left_behind;
      is_store_down_ = is_store_down_ || is_outage(code_of(*err));
    };
    visit_units({ask, on_answer, [this] { finish(); }});
  }

  void finish() {
    lease_ = nullptr;
    done_.set_value(std::move(report_));
    quit();
  }

  lease_actor lease_;
  load_kind kind_;
  const load_options& options_;
  const std::atomic<bool>& stop_;
  std::promise<load_report>& done_;
  state_maker states_;
  std::vector<caller> callers_;
  burst chores_;
  std::size_t missing_ = 0;
  bool counts_ = false;
  bool is_store_down_ = false;
  stopwatch watch_;
  load_report report_;
};

/// Set up as the actor system of a blocking::client.
struct load_system {
  struct config : config_base<caf::id_block::leasehold> {
    config() {
      // These actors mostly wait for each other: more threads would only wake
      // each other up, at twice the processor time.
      if (auto err = apply(
            {"caf.scheduler.policy=sharing", "caf.scheduler.max-threads=1"}))
        throw std::runtime_error("cannot configure the actor system: "
                                 + render(err));
    }
  } cfg;

  caller_runs unit{&sys};
  caf::actor_system sys{cfg};
};

/// A LEASE with sessions of its own.
class party {
public:
  party(load_system& host, const backend::store_source& source,
        const load_options& options, const std::string& holder_id)
    : store_(source.single_writer()
               ? spawn_backend(host.sys, source.open(), host.unit)
               : spawn_backends(
                 host.sys, [&source] { return source.open(); },
                 options.sessions, host.unit)) {
    lease_options terms;
    terms.holder_id = holder_id;
    terms.ttl = bench_ttl;
    auto made = spawn_lease(host.sys, store_, terms);
    if (!made)
      throw std::runtime_error("cannot start: " + render(made.error()));
    lease_ = std::move(*made);
  }

  party(const party&) = delete;
  party& operator=(const party&) = delete;

  ~party() {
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

load_report run_calls(load_system& host, const backend::store_source& source,
                      load_kind kind, const load_options& options,
                      const std::atomic<bool>& stop) {
  party us{host, source, options, options.holder_id};
  std::promise<load_report> done;
  host.sys.spawn<load_actor>(us.lease(), kind, &options, &stop, &done);
  return done.get_future().get();
}

load_report run_handoffs(load_system& host, const backend::store_source& source,
                         const load_options& options,
                         const std::atomic<bool>& stop) {
  party parties[] = {{host, source, options, options.holder_id + "/a"},
                     {host, source, options, options.holder_id + "/b"}};
  load_report report;
  report.figures = {{"handoff", {}}};
  auto& took = report.figures.front().took;
  caf::scoped_actor self{host.sys};
  auto fail = [&](const caf::error& err) { take_failure(report, err); };
  token held;
  auto take = [&](grant& got) { held = std::move(got.tok); };
  acquire_request request;
  request.work_id = options.prefix + "handoff";
  request.wait = true;
  request.poll = 1s;
  post(self, request)
    .request(parties[0].lease(), caf::infinite)
    .receive(take, fail);
  stopwatch watch;
  std::size_t holder = 0;
  // The first one does not count: with it, the other side begins to listen.
  for (auto counts = false; report.code == ec::none && !stop; counts = true) {
    if (took.empty())
      watch.start();
    else if (steady_clock::now() >= watch.began() + options.span)
      break;
    auto next
      = post(self, request).request(parties[1 - holder].lease(), caf::infinite);
    // Until it has looked, and waits.
    std::this_thread::sleep_for(5ms);
    auto began = steady_clock::now();
    auto released = post(self, release_request{held, exit_mode::finished})
                      .request(parties[holder].lease(), caf::infinite);
    std::move(next).receive(take, fail);
    if (counts)
      took.push_back(duration_cast<duration>(steady_clock::now() - began));
    std::move(released).receive([](const confirmation&) {}, fail);
    holder = 1 - holder;
  }
  watch.finish(report.figures);
  if (!held.empty())
    post(self, forget_request{held})
      .request(parties[holder].lease(), caf::infinite)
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
  load_system host;
  return kind == load_kind::handoff
           ? run_handoffs(host, source, options, stop)
           : run_calls(host, source, kind, options, stop);
}

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/bench/caller.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <future>
#include <utility>

namespace leasehold::app {

namespace {

class bench_caller : public caf::event_based_actor {
public:
  bench_caller(caf::actor_config& cfg, const caller_plan* plan,
               std::span<bench_unit> units, std::promise<load_report>* answer)
    : caf::event_based_actor(cfg), plan_(*plan), units_(units),
      done_(std::move(*answer)) {
    report_.figures = no_figures(plan_);
  }

  const char* name() const override {
    return "leasehold.caller";
  }

protected:
  caf::behavior make_behavior() override {
    call_all();
    return {};
  }

private:
  using timer = std::chrono::steady_clock;

  std::size_t round_size() const {
    return std::min(plan_.batch, units_.size() - (plan_.repeats ? 0 : first_));
  }

  void call_all() {
    began_ = timer::now();
    missing_ = round_size();
    for (std::size_t i = 0; i < missing_; ++i)
      call(units_[(first_ + i) % units_.size()]);
  }

  void call(bench_unit& x) {
    auto confirmed = [this](const confirmation&) { on_answer({}); };
    switch (plan_.calls[step_]) {
      case bench_call::acquire:
        return ask(x, acquire_request{x.work_id}, [this, &x](grant& got) {
          x.tok = std::move(got.tok);
          on_answer({});
        });
      case bench_call::release:
        return ask(x, release_request{x.tok, exit_mode::finished}, confirmed);
      case bench_call::renew:
        return ask(x, renew_request{x.tok}, confirmed);
      case bench_call::checkpoint:
        return ask(x, checkpoint_request{x.tok, next_state()}, confirmed);
      case bench_call::forget:
        return ask(x, forget_request{x.tok}, [this, &x](const confirmation&) {
          x.tok = {};
          on_answer({});
        });
    }
  }

  template <class Request, class F>
  void ask(bench_unit& x, Request what, F then) {
    post(this, std::move(what))
      .request(plan_.lease, caf::infinite)
      .then(then, [this, &x](const caf::error& err) {
        // The record belongs to another holder now, and is not ours to delete.
        if (code_of(err) == ec::fenced)
          x.tok = {};
        on_answer(err);
      });
  }

  std::string next_state() {
    std::string result{plan_.state};
    ++states_;
    std::memcpy(result.data(), &states_,
                std::min(result.size(), sizeof states_));
    return result;
  }

  void on_answer(const caf::error& err) {
    auto& figures = report_.figures[step_];
    if (err) {
      ++figures.failed;
      take_failure(report_, err);
    } else {
      figures.took.push_back(
        std::chrono::duration_cast<duration>(timer::now() - began_));
    }
    if (--missing_ > 0)
      return;
    if (++step_ < plan_.calls.size())
      return call_all();
    step_ = 0;
    first_ += round_size();
    if (plan_.goes_on(report_) && round_size() > 0)
      return call_all();
    done_.set_value(std::move(report_));
  }

  const caller_plan& plan_;
  std::span<bench_unit> units_;
  std::promise<load_report> done_;
  load_report report_;
  /// The first unit of this round, and the position among the plan's calls.
  std::size_t first_ = 0;
  std::size_t step_ = 0;
  std::size_t missing_ = 0;
  std::uint64_t states_ = 0;
  timer::time_point began_;
};

void add_report(load_report& sum, const load_report& part) {
  if (sum.why.ok())
    sum.why = part.why;
  for (std::size_t i = 0; i < sum.figures.size(); ++i) {
    sum.figures[i].took.append_range(part.figures[i].took);
    sum.figures[i].failed += part.figures[i].failed;
  }
}

} // namespace

std::vector<load_figures> no_figures(const caller_plan& plan) {
  constexpr std::array names{"acquire", "release", "renew", "checkpoint",
                             "forget"};
  std::vector<load_figures> result;
  result.reserve(plan.calls.size());
  for (auto x : plan.calls)
    result.push_back({names.at(static_cast<std::size_t>(x)), {}});
  return result;
}

void take_failure(load_report& to, const caf::error& err) {
  if (to.why.ok() || (!is_outage(to.why.code) && is_outage(code_of(err))))
    to.why = {code_of(err), also_of(err), detail_of(err)};
}

load_report run_callers(caf::actor_system& sys, const caller_plan& plan,
                        std::span<bench_unit> units, std::size_t callers) {
  std::vector<std::future<load_report>> parts;
  for (callers = std::min(callers, units.size()); callers > 0; --callers) {
    auto own = units.first(units.size() / callers);
    units = units.subspan(own.size());
    std::promise<load_report> done;
    parts.push_back(done.get_future());
    sys.spawn<bench_caller>(&plan, own, &done);
  }
  // Wait for all callers before `get` can throw, because those that still run
  // use the plan.
  for (auto& x : parts)
    x.wait();
  load_report sum;
  sum.figures = no_figures(plan);
  for (auto& x : parts)
    add_report(sum, x.get());
  return sum;
}

} // namespace leasehold::app

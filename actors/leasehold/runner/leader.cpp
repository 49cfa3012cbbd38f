// SPDX-License-Identifier: Apache-2.0
#include "leasehold/leader.hpp"

#include "leasehold/protocol/alarms.hpp"
#include "leasehold/retry.hpp"
#include "leasehold/runner/runner.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

namespace leasehold {

caf::error check(const leader_options& options) {
  if (!options.lease)
    return fail(ec::leader_lease_required, {}, ec::config_invalid);
  if (!options.work)
    return fail(ec::leader_fn_required, {}, ec::config_invalid);
  return {};
}

namespace internal {

namespace {

/// Turns on_slot_acquired into on_elected.
class elected_event : public pool_observer {
public:
  explicit elected_event(leader_observer_ptr to) : to_(std::move(to)) {
    // nop
  }

  void on_slot_acquired(const token& tok, const prior& found) override {
    to_->on_elected(tok, found);
  }

private:
  leader_observer_ptr to_;
};

} // namespace

using leader_impl
  = typed_actor<caf::result<run_result>(elect), caf::result<void>(resign),
                // To itself: a pause is over.
                caf::result<void>(wake)>;

/// See leader_actor. Has a RUNNER of its own; adds events and pauses.
class leader : public leader_impl::base {
public:
  leader(caf::actor_config& cfg, runner_impl runner, leader_options options)
    : leader_impl::base(cfg), runner_(std::move(runner)),
      options_(std::move(options)) {
    // nop
  }

  const char* name() const override {
    return "leasehold.leader";
  }

protected:
  behavior_type make_behavior() override {
    return {
      [this](elect& call) -> caf::result<run_result> {
        auto promise = make_response_promise<run_result>();
        start(call, promise);
        return promise;
      },
      [this](const resign& request) { stop(request); },
      [this](const wake&) {
        while (auto id = alarms_.pop_due(clock().now()))
          answer(*id);
        alarms_.arm(this, leader_impl{this});
      },
    };
  }

  void on_exit() override {
    for (auto& [id, x] : elections_)
      x.promise.deliver(fail(ec::cancelled, "the leader actor ended"));
    elections_.clear();
    caf::anon_send_exit(runner_, caf::exit_reason::user_shutdown);
    runner_ = nullptr;
    options_ = leader_options{};
  }

private:
  struct election {
    std::uint64_t ticket = 0;
    caf::typed_response_promise<run_result> promise;
    /// While it pauses: what will be answered.
    std::optional<run_report> got;
    /// Skips the pause.
    bool resigned = false;
  };

  void start(elect& call, caf::typed_response_promise<run_result> promise) {
    auto id = ++last_id_;
    elections_.emplace(id,
                       election{call.ticket, std::move(promise), {}, false});
    run_work work{std::move(call.name), call.wait, call.poll, call.timeout, id};
    // No timeout: see RUNNER.
    post(this, run_once{std::move(work)})
      .request(runner_, caf::infinite)
      .then([this, id](run_report& got) { on_report(id, std::move(got)); },
            [this, id](const caf::error& err) {
              on_report(id, failed_run(code_of(err), render(err)));
            });
  }

  void on_report(std::uint64_t id, run_report got) {
    auto& x = elections_.at(id);
    if (got.lost != ec::none)
      options_.observer->on_lost(got.tok, got.lost, got.detail);
    else if (got.recorded == exit_mode::finished
             || got.recorded == exit_mode::retired)
      options_.observer->on_relinquished(got.tok, got.recorded);
    auto pause = pause_before(got, options_, options_.random->fraction());
    x.got = std::move(got);
    if (x.resigned || pause <= duration::zero()) {
      answer(id);
      return;
    }
    alarms_.set(id, clock().now() + pause);
    alarms_.arm(this, leader_impl{this});
  }

  void stop(const resign& request) {
    std::vector<std::uint64_t> ids;
    for (auto& [id, x] : elections_)
      if (request.ticket == 0 || request.ticket == x.ticket)
        ids.push_back(id);
    for (auto id : ids) {
      auto& x = elections_.at(id);
      x.resigned = true;
      if (x.got)
        answer(id);
      else if (request.ticket != 0)
        post(this, stop_runs{id, request.how}).send(runner_);
    }
    // One message for all, since the RUNNER scans its runs for each.
    if (request.ticket == 0)
      post(this, stop_runs{0, request.how}).send(runner_);
  }

  void answer(std::uint64_t id) {
    auto x = std::move(elections_.extract(id).mapped());
    alarms_.clear(id);
    deliver(x.promise, std::move(*x.got));
  }

  runner_impl runner_;
  leader_options options_;
  std::unordered_map<std::uint64_t, election> elections_;
  std::uint64_t last_id_ = 0;
  alarms<std::uint64_t> alarms_;
};

duration pause_before(const run_report& got, const leader_options& options,
                      double fraction) {
  if (got.code == ec::fenced)
    return duration::zero();
  if (got.tok.empty()) {
    if (got.code == ec::lease_held || got.code == ec::paused)
      return jittered(options.idle, fraction);
    // The caller's own limit.
    if (got.code == ec::cancelled || got.code == ec::deadline_exceeded)
      return duration::zero();
  }
  return options.backoff;
}

} // namespace internal

spawned<leader_actor> spawn_leader(caf::actor_system& sys,
                                   leader_options options) {
  using namespace std::chrono_literals;
  if (auto err = check(options))
    return err;
  if (options.idle <= duration::zero())
    options.idle = 1s;
  options.idle = std::min(options.idle, max_duration);
  options.backoff = std::clamp(options.backoff, duration::zero(), max_duration);
  if (!options.observer)
    options.observer = std::make_shared<leader_observer>();
  if (!options.random)
    options.random = system_random();
  slot_timing timing{.cleanup = options.cleanup, .grace = options.grace};
  auto events = std::make_shared<internal::elected_event>(options.observer);
  auto runner = internal::spawn_runner_impl(
    sys, {options.lease, options.work, timing, events, options.random,
          options.obeys_wishes});
  return leader_actor{
    sys.spawn<internal::leader>(std::move(runner), std::move(options))};
}

} // namespace leasehold

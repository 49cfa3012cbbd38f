// SPDX-License-Identifier: Apache-2.0
#include "leasehold/runner.hpp"

#include "leasehold/internal/runner.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <unordered_map>
#include <utility>

namespace leasehold {

caf::error check(const runner_options& options) {
  if (!options.lease)
    return fail(ec::worker_lease_required, {}, ec::config_invalid);
  if (!options.work)
    return fail(ec::worker_work_fn_required, {}, ec::config_invalid);
  return {};
}

namespace internal {

/// See runner_actor. One SLOT per call. If it ends before them, they are
/// stopped as by stop_runs.
class runner : public runner_impl::base {
public:
  runner(caf::actor_config& cfg, std::shared_ptr<const slot_options> options)
    : runner_impl::base(cfg), options_(std::move(options)) {
    // nop
  }

  const char* name() const override {
    return "leasehold.runner";
  }

protected:
  behavior_type make_behavior() override {
    return {
      [this](run_work& call) -> caf::result<run_result> {
        auto promise = make_response_promise<run_result>();
        start(std::move(call), [promise](run_report got) mutable {
          deliver(promise, std::move(got));
        });
        return promise;
      },
      [this](const stop_runs& request) { stop(request); },
      [this](run_once& request) -> caf::result<run_report> {
        auto promise = make_response_promise<run_report>();
        start(std::move(request.call), [promise](run_report got) mutable {
          promise.deliver(std::move(got));
        });
        return promise;
      },
    };
  }

  void on_exit() override {
    // Not an exit message: a SLOT must end its work, and give back its lease.
    for (auto& [id, x] : std::exchange(runs_, {})) {
      post_anon(x.actor, slot_stop{});
      x.then(failed_run(ec::cancelled, "the runner ended"));
    }
    options_.reset();
  }

private:
  using on_report = std::function<void(run_report)>;

  struct running {
    slot_impl actor;
    std::uint64_t ticket = 0;
    on_report then;
  };

  void start(run_work call, on_report then) {
    auto id = ++last_id_;
    auto ticket = call.ticket;
    auto actor
      = slot_impl{spawn<slot>(call.work_id, 0u, slot_keeper{}, options_)};
    runs_.emplace(id, running{actor, ticket, std::move(then)});
    // No timeout: work may take days, and a SLOT answers also when it fails.
    post(this, run_once{std::move(call)})
      .request(actor, caf::infinite)
      .then([this, id](run_report& got) { finish(id, std::move(got)); },
            [this, id](const caf::error& err) {
              finish(id, failed_run(code_of(err), render(err)));
            });
  }

  void stop(const stop_runs& request) {
    for (auto& [id, x] : runs_)
      if (request.ticket == 0 || request.ticket == x.ticket)
        post(this, slot_stop{request.how}).send(x.actor);
  }

  void finish(std::uint64_t id, run_report got) {
    if (auto node = runs_.extract(id))
      node.mapped().then(std::move(got));
  }

  std::shared_ptr<const slot_options> options_;
  std::unordered_map<std::uint64_t, running> runs_;
  std::uint64_t last_id_ = 0;
};

runner_impl spawn_runner_impl(caf::actor_system& sys, slot_options options) {
  return sys.spawn<runner>(share(std::move(options)));
}

void deliver(caf::typed_response_promise<run_result>& promise, run_report got) {
  if (got.code == ec::none)
    promise.deliver(run_result{got.recorded, got.tok.number()});
  else
    promise.deliver(fail(got.code, std::move(got.detail), got.also));
}

} // namespace internal

spawned<runner_actor> spawn_runner(caf::actor_system& sys,
                                   runner_options options) {
  if (auto err = check(options))
    return err;
  slot_timing timing{.cleanup = options.cleanup, .grace = options.grace};
  return runner_actor{internal::spawn_runner_impl(
    sys, {std::move(options.lease), std::move(options.work), timing, nullptr,
          std::move(options.random)})};
}

} // namespace leasehold

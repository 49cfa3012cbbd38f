// SPDX-License-Identifier: Apache-2.0
#include "leasehold/runner.hpp"

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_poller.hpp"
#include "leasehold/fleet/wishes.hpp"
#include "leasehold/runner/runner.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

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
    auto* facts = fleet::facts_of(options_->lease);
    if (facts == nullptr || !options_->obeys_wishes)
      return;
    holder_id_ = facts->holder_id;
    if (io_.emplace(this, *facts).store())
      view_poller_.emplace(
        *io_, wish_prefix, wish_poll,
        [this](const fleet::view_poller::news& x) {
          if (x.former != nullptr
              || (x.is_poll && !view_poller_->seen().wishes.empty()))
            review_all();
        });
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
      [this](const slot_asks& x) { on_grant(x); },
      [this](const wake&) {
        if (!view_poller_ || !io_->on_wake())
          return;
        view_poller_->tick();
        if (!view_poller_->seen().wishes.empty())
          review_all();
      },
    };
  }

  void on_exit() override {
    // Not an exit message: a SLOT must end its work, and give back its lease.
    for (auto& [id, x] : std::exchange(runs_, {})) {
      if (x.actor)
        post_anon(x.actor, slot_stop{});
      x.then(failed_run(ec::cancelled, "the runner ended"));
    }
    view_poller_.reset();
    io_.reset();
    options_.reset();
  }

private:
  using on_report = std::function<void(run_report)>;

  static constexpr duration wish_poll = std::chrono::seconds{1};

  struct running {
    run_work call;
    on_report then;
    /// Null while a wish holds it back.
    slot_impl actor{};
    fleet::moment deadline = fleet::not_planned;
    /// The fencing token, once it has a grant.
    std::int64_t number = 0;
    /// It waits for a read of the wishes.
    bool checking = false;
    bool stopped = false;
  };

  void start(run_work call, on_report then) {
    do
      ++last_id_;
    while (runs_.contains(last_id_));
    auto id = last_id_;
    auto& x = runs_[id] = {std::move(call), std::move(then)};
    if (view_poller_) {
      view_poller_->start();
      if (x.call.timeout > duration::zero())
        x.deadline = io_->now() + std::min(x.call.timeout, max_duration);
    }
    if (!view_poller_ || obstacle_to(x) == nullptr)
      start_slot(id, x);
    else
      after_check(id, [this, id](running&) { review(id); });
  }

  void start_slot(std::uint32_t id, running& x) {
    x.number = 0;
    x.actor = spawn<slot>(x.call.work_id, id, slot_keeper{},
                          view_poller_ ? slot_admission{runner_impl{this}}
                                       : slot_admission{},
                          options_);
    // No timeout: work may take days, and a SLOT answers also when it fails.
    post(this, run_once{x.call})
      .request(x.actor, caf::infinite)
      .then([this, id](run_report& got) { on_end(id, std::move(got)); },
            [this, id](const caf::error& err) {
              finish(id, failed_run(code_of(err), render(err)));
            });
  }

  void stop(const stop_runs& request) {
    for (auto id : all_ids()) {
      auto& x = runs_.at(id);
      if (request.ticket != 0 && request.ticket != x.call.ticket)
        continue;
      x.stopped = true;
      if (x.actor)
        post(this, slot_stop{request.how}).send(x.actor);
      else
        review(id);
    }
  }

  void on_end(std::uint32_t id, run_report got) {
    if (view_poller_ && got.tok.empty()
        && (got.code == ec::paused || got.code == ec::handover)) {
      runs_.at(id).actor = nullptr;
      review(id);
    } else {
      finish(id, std::move(got));
    }
  }

  void finish(std::uint32_t id, run_report got) {
    if (auto node = runs_.extract(id))
      node.mapped().then(std::move(got));
    if (view_poller_ && runs_.empty())
      view_poller_->stop();
  }

  std::vector<std::uint32_t> all_ids() const {
    std::vector<std::uint32_t> ids;
    ids.reserve(runs_.size());
    for (auto& x : runs_)
      ids.push_back(x.first);
    return ids;
  }

  // -- wishes -----------------------------------------------------------------

  const fleet::wish* obstacle_to(const running& x) const {
    return fleet::obstacle(view_poller_->seen(), x.call.work_id, holder_id_);
  }

  template <class F>
  void after_check(std::uint32_t id, F then) {
    runs_.at(id).checking = true;
    view_poller_->check([this, id, then] {
      if (auto pos = runs_.find(id); pos != runs_.end()) {
        pos->second.checking = false;
        then(pos->second);
      }
    });
  }

  void on_grant(const slot_asks& what) {
    // The report of a SLOT that was stopped may overtake its question.
    if (!runs_.contains(what.index))
      return;
    after_check(what.index, [this, what](running& x) {
      x.number = what.number;
      answer_grant(x.actor, x.number,
                   view_poller_->verdict(x.call.work_id, holder_id_));
    });
  }

  void review_all() {
    for (auto id : all_ids())
      if (!runs_.at(id).checking)
        review(id);
  }

  /// Applies the wishes to a call in any stage.
  void review(std::uint32_t id) {
    auto& x = runs_.at(id);
    auto* cause
      = x.actor && x.number != 0
          ? fleet::interruption(view_poller_->seen(), x.call.work_id, x.number,
                                view_poller_->store_now() - wish_poll.count())
          : obstacle_to(x);
    auto order = fleet::veto_of(cause, x.call.work_id);
    if (x.actor) {
      if (cause != nullptr && x.number != 0)
        post(this, slot_interrupt{x.number, order.code, order.detail})
          .send(x.actor);
      else if (cause != nullptr)
        post(this, slot_recall{order.code, order.detail}).send(x.actor);
    } else if (x.stopped) {
      finish(id, failed_run(ec::cancelled, "it was stopped before it began"));
    } else if (cause == nullptr) {
      if (x.deadline != fleet::not_planned)
        x.call.timeout = std::max(x.deadline - io_->now(), duration{1});
      start_slot(id, x);
    } else if (x.call.wait && io_->now() < x.deadline) {
      io_->wake_at(x.deadline);
    } else {
      finish(id,
             failed_run(order.code == ec::paused ? ec::paused : ec::lease_held,
                        std::move(order.detail)));
    }
  }

  std::shared_ptr<const slot_options> options_;
  std::unordered_map<std::uint32_t, running> runs_;
  std::uint32_t last_id_ = 0;
  std::string holder_id_;
  std::optional<fleet::actor_port<runner_impl>> io_;
  /// Absent if wishes do not apply.
  std::optional<fleet::view_poller> view_poller_;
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
          std::move(options.random), options.obeys_wishes})};
}

} // namespace leasehold

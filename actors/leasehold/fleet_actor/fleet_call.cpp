// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet_actor/fleet_call.hpp"

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/backend/calls.hpp"
#include "leasehold/caf_extensions/placement.hpp"
#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet_actor/lockstep.hpp"

namespace leasehold::fleet {

using fleet_call_impl = fleet_call_actor::extend_with<
  actor_with<caf::result<void>(internal::wake)>>;

/// Serves one request by running a blocking function of control.hpp on a thread
/// that takes turns with this actor. The actor is that function's store and
/// clock. Each wait is a message or a timer, so it works in virtual time too.
class fleet_call : public fleet_call_impl::base, private backend::store {
public:
  fleet_call(caf::actor_config& cfg, backend_actor target, duration timeout,
             std::stop_token stop)
    : fleet_call_impl::base(cfg),
      io_(std::in_place, this, std::move(target), timeout),
      stop_(std::move(stop)) {
    // nop
  }

  const char* name() const override {
    return "leasehold.fleet-call";
  }

protected:
  behavior_type make_behavior() override {
    return {
      [this](const pause_request& x) { return serve(fleet::pause, x); },
      [this](const resume_request& x) { return serve(fleet::resume, x); },
      [this](const handover_request& x) { return serve(hand_over, x); },
      [this](const trigger_request& x) { return serve(fleet::trigger, x); },
      [this](const reset_request& x) { return serve(fleet::reset, x); },
      [this](const internal::wake&) {
        if ((io_->on_wake() || stop_.stop_requested())
            && std::exchange(is_resting_, false))
          proceed();
      },
    };
  }

  void on_exit() override {
    on_stop_.reset();
    io_.reset();
    body_.reset();
    step_ = nullptr;
  }

private:
  template <class Report, class Request>
  caf::result<Report> serve(blocking::result<Report> (*call)(backend::store&,
                                                             const Request&,
                                                             const waiter&),
                            const Request& request) {
    // The real promise is made only after the thread has started. If starting
    // it throws, CAF then still answers the request with an error.
    auto promise = std::make_shared<caf::typed_response_promise<Report>>();
    body_.emplace([this, call, request, promise]() mutable {
      blocking::result<Report> got{blocking::failure{}};
      try {
        got = call(*this, request, std::bind_front(&fleet_call::rest, this));
      } catch (const std::exception& x) {
        got = blocking::failure{ec::unknown_outcome, ec::none, x.what()};
      }
      step_ = [this, got, to = std::move(promise)]() mutable {
        if (got.ok())
          to->deliver(std::move(*got));
        else
          to->deliver(internal::to_error(got.why()));
        quit();
      };
    });
    auto result = *promise = make_response_promise<Report>();
    // The handle in this callback also keeps the actor alive while it waits
    // between polls.
    on_stop_.emplace(stop_, [self = fleet_call_impl{this}] {
      post_anon(self, internal::wake{});
    });
    proceed();
    return result;
  }

  void proceed() {
    body_->resume();
    std::exchange(step_, nullptr)();
  }

  template <class Answer>
  std::function<void(Answer&)> into(Answer& result) {
    return [this, &result](Answer& got) {
      result = std::move(got);
      proceed();
    };
  }

  // -- called on the thread that runs the blocking function -------------------

  /// Has the actor run `step`, and blocks this thread until the actor calls
  /// `proceed`.
  void await_step(std::function<void()> step) {
    if (!io_)
      return;
    step_ = std::move(step);
    body_->yield();
  }

  template <class Answer>
  static Answer unanswered() {
    return internal::failed_with<Answer>(ec::cancelled, "the call has ended");
  }

  bool rest(duration time) {
    await_step([this, time] {
      is_resting_ = true;
      io_->wake_at(io_->now() + (stop_.stop_requested() ? duration{0} : time));
    });
    return io_ && !stop_.stop_requested();
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    std::vector result(ops.size(), unanswered<backend::outcome>());
    await_step([&] { io_->execute({ops.begin(), ops.end()}, into(result)); });
    return result;
  }

  backend::listing list(const backend::list_query& query) override {
    auto result = unanswered<backend::listing>();
    await_step([&] { io_->list(query, into(result)); });
    return result;
  }

  backend::sweep_result sweep(const backend::sweep_query&) override {
    return unanswered<backend::sweep_result>();
  }

  /// Empty once the actor has ended.
  std::optional<actor_port<fleet_call_impl>> io_;
  std::stop_token stop_;
  std::optional<std::stop_callback<std::function<void()>>> on_stop_;
  std::function<void()> step_;
  bool is_resting_ = false;
  std::optional<lockstep> body_;
};

fleet_call_actor spawn_fleet_call(caf::actor_system& sys, backend_actor store,
                                  duration timeout, std::stop_token stop) {
  // The actor gets its own thread, because a handover must keep renewing its
  // short-lived request in the store even while CAF's scheduler is busy.
  return internal::spawn_placed<fleet_call>(
    sys, internal::own_thread, std::move(store), timeout, std::move(stop));
}

} // namespace leasehold::fleet

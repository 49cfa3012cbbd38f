// SPDX-License-Identifier: Apache-2.0
#include "leasehold/blocking/open_lock.hpp"

#include "leasehold/blocking/token_call.hpp"
#include "leasehold/lock/lock_subject.hpp"

#include <functional>

namespace leasehold::blocking {

namespace {

struct lock_signals : job_signals {
  std::stop_source decided;
  std::stop_source released;
  std::promise<void> has_ended;
  std::promise<result<lock_view_ptr>> answer;
  std::promise<failure> release;
  /// Both are set before `release`. An idle LOCK may serve another lock.
  std::atomic<bool> is_idle{false};
  std::atomic<bool> has_answered_release{false};
};

failure refusal_of_lock(const caf::error& why) {
  auto result = to_failure(why);
  if (result.code == ec::locked)
    result.code = std::exchange(result.also, ec::none);
  return result;
}

class lock_job final : public open_job {
public:
  lock_job(std::shared_ptr<host> owner,
           const std::shared_ptr<lock_signals>& signals, lock_actor actor,
           std::stop_token stop, bool is_nested)
    : open_job(*signals), owner_(std::move(owner)), actor_(std::move(actor)),
      stop_(std::move(stop)), signals_(signals) {
    auto on_answer = [to = signals_](caf::expected<lock_grant> got) {
      auto end = [to](const caf::error&) {
        to->has_ended.set_value();
        to->end();
      };
      if (got)
        to->answer.set_value(got->view);
      else
        to->answer.set_value(refusal_of_lock(got.error()));
      to->decided.request_stop();
      got ? got->hold->attach_functor(end) : end({});
    };
    if (stop_.stop_requested())
      on_answer(fail(ec::cancelled, "stopped before the work began"));
    else
      leasehold::internal::ask_then<lock_grant>(
        actor_, lock_request{.is_nested = is_nested}, on_answer);
    // This must follow the request, or there would be nothing to cancel.
    on_stop_.emplace(stop_, [this] {
      const caf_scope scope;
      signals_->stopping.request_stop();
      post_anon(actor_, cancel_lock{});
    });
  }

  ~lock_job() override {
    on_stop_.reset();
    const caf_scope scope;
    // After a failed release, `close_lock` would begin another.
    if (!signals_->has_answered_release)
      post_anon(actor_, close_lock{true});
    else if (!signals_->is_idle || !owner_->keep_idle_lock(actor_))
      caf::anon_send_exit(actor_, caf::exit_reason::user_shutdown);
    actor_ = nullptr;
  }

  std::stop_token decided() const noexcept override {
    return signals_->decided.get_token();
  }

  result<void> begin() override {
    const auto& got = answer_.get();
    return !got.ok() && owner_->closed() ? client_is_gone() : got.why();
  }

  // NOLINTNEXTLINE(bugprone-exception-escape): called only after the grant
  const leasehold::token& token() const noexcept override {
    return view().tok();
  }

  // NOLINTNEXTLINE(bugprone-exception-escape): called only after the grant
  duration window_left() const noexcept override {
    return view().left();
  }

  release_reason stop_reason() const noexcept override {
    return stop_.stop_requested() ? release_reason::stop : release_reason::none;
  }

  result<void> check() const override {
    if (!is_granted())
      return not_granted_yet();
    auto code = view().why_lost();
    if (code == ec::none && (is_finished_ || ended().stop_requested()))
      code = ec::lease_expired;
    return end_of_lease(*owner_, token(), code);
  }

  open_call_ptr read() override {
    throw no_checkpoint();
  }

  open_call_ptr renew() override {
    return std::make_shared<token_call>(*this, *owner_, renew_request{});
  }

  open_call_ptr checkpoint(std::string) override {
    throw no_checkpoint();
  }

  open_call_ptr finish(work_result, bool) override {
    const caf_scope scope;
    auto result = std::make_shared<release_call>(*this);
    is_finished_ = true;
    auto stays = is_granted();
    auto then = [to = signals_, stays](auto got) {
      to->is_idle = stays && got;
      to->has_answered_release = true;
      to->release.set_value(got ? failure{} : to_failure(got.error()));
      to->released.request_stop();
    };
    if (stays)
      leasehold::internal::ask_then<unlocked>(actor_, unlock_request{}, then);
    else
      leasehold::internal::ask_then<unlocked>(actor_, close_lock{true}, then);
    return result;
  }

private:
  class release_call : public open_call {
  public:
    explicit release_call(lock_job& job)
      : job_(job), was_granted_(job.is_granted()),
        loss_(was_granted_ ? job.check().why() : failure{}) {
      // nop
    }

    std::optional<answer> wait_for(duration limit) override {
      auto is_over = answer_.wait_for(limit) == std::future_status::ready;
      // The LEASE must know of the release before a close can overtake it. That
      // wait does not depend on the store.
      if (!is_over)
        ended_.wait();
      if (loss_.code != ec::none)
        return answer{loss_};
      if (!is_over)
        return std::nullopt;
      return was_granted_ && answer_.get().code != ec::none
               ? answer{answer_.get()}
               : answer{prior{}};
    }

    std::stop_token answered() const override {
      return job_.signals_->released.get_token();
    }

    void give_up() override {
      if (was_granted_)
        job_.owner_->send(leasehold::internal::await_releases{
          {}, true, job_.token().work_id()});
    }

  private:
    lock_job& job_;
    const bool was_granted_;
    const failure loss_;
    const std::shared_future<failure> answer_
      = job_.signals_->release.get_future().share();
    const std::shared_future<void> ended_
      = job_.signals_->has_ended.get_future().share();
  };

  static error no_checkpoint() {
    return error{
      {ec::invalid_argument, ec::none,
       "a lock has no checkpoint; acquire the lease without `lock`"}};
  }

  bool is_granted() const {
    return answer_.wait_for(duration::zero()) == std::future_status::ready
           && answer_.get().ok();
  }

  const lock_view& view() const {
    return *answer_.get().value();
  }

  const std::shared_ptr<host> owner_;
  lock_actor actor_;
  const std::stop_token stop_;
  const std::shared_ptr<lock_signals> signals_;
  const std::shared_future<result<lock_view_ptr>> answer_
    = signals_->answer.get_future().share();
  std::optional<std::stop_callback<std::function<void()>>> on_stop_;
  std::atomic<bool> is_finished_{false};
};

} // namespace

void stop_after(host& owner, duration delay, std::stop_source stop) {
  const caf_scope scope;
  leasehold::internal::call_after(owner.system(), delay,
                                  [stop]() mutable { stop.request_stop(); });
}

std::unique_ptr<open_job> open_lock(std::shared_ptr<host> owner,
                                    const std::string& name,
                                    const open_lock_options& options) {
  const caf_scope scope;
  auto subject = std::make_shared<leasehold::internal::lock_subject>(name);
  subject->is_reader = options.is_shared;
  auto& settings = subject->settings;
  settings.expiration = options.ttl;
  settings.acquire_timeout = options.timeout;
  settings.no_wait = !options.wait;
  settings.polls_sooner_at_first = options.poll <= duration::zero();
  if (!settings.polls_sooner_at_first)
    settings.poll = options.poll;
  settings.random = owner->random;
  settings.ends_with_caller = false;
  if (auto err = complete(*subject, owner->lease()))
    throw error{{ec::invalid_argument, ec::none, detail_of(err)}};
  auto actor = owner->take_idle_lock();
  if (actor)
    post_anon(caf::actor_cast<leasehold::internal::lock_impl>(actor),
              leasehold::internal::reuse_lock{std::move(subject)});
  else
    actor
      = spawn_lock_for(owner->system(), owner->lease(), std::move(*subject));
  return std::make_unique<lock_job>(
    std::move(owner), std::make_shared<lock_signals>(), std::move(actor),
    options.stop, options.is_nested);
}

} // namespace leasehold::blocking

// SPDX-License-Identifier: Apache-2.0
//
// client::acquire and the lease that it returns.
#include "leasehold/blocking.hpp"
#include "leasehold/blocking/host.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/state_trail.hpp"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <utility>

namespace leasehold::blocking {

namespace {

failure no_lease() {
  return {ec::invalid_argument, ec::none, "this held_lease is empty"};
}

} // namespace

/// Tells waiting threads whether and why a lease's HOLD has ended. The HOLD is
/// an actor that lives as long as the lease is held. It shares ownership of
/// this object, which may therefore outlive the held_lease.
class hold_state : public std::enable_shared_from_this<hold_state> {
public:
  explicit hold_state(std::function<void(const failure&)> on_lost)
    : on_lost_(std::move(on_lost)) {
    // nop
  }

  /// Called when the HOLD has ended. If the lease was lost or has expired, this
  /// records why and calls `on_lost_`.
  void end(caf::actor_system& sys, const caf::error& reason) {
    std::function<void(const failure&)> notify;
    {
      std::lock_guard guard{mtx_};
      auto code = code_of(reason);
      if (leasehold::internal::is_loss(code) || code == ec::lease_expired) {
        why_ = to_failure(reason);
        notify = std::exchange(on_lost_, nullptr);
        notifying_ = static_cast<bool>(notify);
      }
      ended = true;
      changed_.notify_all();
    }
    // The thread of a caller must not run the user's callbacks.
    if (leasehold::internal::lent_thread::current() != nullptr
        && (notify || !over.stop_requested()))
      sys.spawn([self = shared_from_this(),
                 kept = std::make_shared<decltype(notify)>(std::move(notify))] {
        self->tell(std::move(*kept));
      });
    else
      tell(std::move(notify));
  }

  void tell(std::function<void(const failure&)> notify) {
    over.request_stop();
    if (!notify)
      return;
    try {
      prompt_exit scope;
      notify(why_);
    } catch (...) {
      // The callback must not throw; if it does, other leases must not suffer.
    }
    notify = nullptr;
    std::lock_guard guard{mtx_};
    notifying_ = false;
    changed_.notify_all();
  }

  /// Removes the callback and waits for a call in progress.
  void forget_listener() {
    std::unique_lock lock{mtx_};
    on_lost_ = nullptr;
    changed_.wait(lock, [this] { return !notifying_; });
  }

  failure why() {
    std::lock_guard guard{mtx_};
    return why_;
  }

  /// Waits until `done`, or for `limit`.
  template <class Predicate>
  void wait(const std::stop_token& stop, duration limit, Predicate done) {
    std::unique_lock lock{mtx_};
    changed_.wait_for(lock, stop, limit, done);
  }

  /// Wakes the waiters, because the result of their `done` may have changed.
  void wake() {
    std::lock_guard guard{mtx_};
    changed_.notify_all();
  }

  /// See held_lease::stop_token.
  std::stop_source over;
  /// Set by `end`, which then wakes the waiters.
  std::atomic<bool> ended{false};

private:
  std::mutex mtx_;
  std::condition_variable_any changed_;
  std::function<void(const failure&)> on_lost_;
  failure why_;
  bool notifying_ = false;
};

class held_lease::impl {
public:
  impl(std::shared_ptr<host> owner, std::string name, grant won,
       acquire_options& options)
    : tok(std::move(won.tok)), found(std::move(won.found)),
      window(std::move(won.window)), stop(std::move(options.stop)),
      hold(std::make_shared<hold_state>(std::move(options.on_lost))),
      owner_(owner), on_stop_(stop, [this] { hold->over.request_stop(); }) {
    // `won.hold` is an actor that ends with the lease. If it has ended already,
    // the functor runs at once.
    won.hold->attach_functor(
      [out = hold, &sys = owner->system()](const caf::error& reason) {
        out->end(sys, reason);
      });
    // A lease that is not renewed lapses, so its own thread may wait for it.
    if (options.managed)
      own_hold_ = owner->holds->add(std::move(name),
                                    [this] { return held() && !hold->ended; });
  }

  ~impl() {
    hold->forget_listener();
    caf_scope scope;
    // After a release, or if the client is gone, the renewals have stopped.
    if (auto owner = owner_.lock(); owner && !given_up)
      post_anon(owner->lease(), stop_request{tok});
  }

  bool held() const noexcept {
    return !given_up.load(std::memory_order_acquire) && window->held();
  }

  void give_up() {
    given_up = true;
    hold->wake();
    hold->over.request_stop();
  }

  /// Null if the client is gone.
  std::shared_ptr<host> owner() const {
    auto result = owner_.lock();
    return result && !result->closed() ? result : nullptr;
  }

  template <class Answer = confirmation, class Request>
  result<Answer> ask(Request request) {
    if (auto to = owner())
      return to->ask<Answer>(std::move(request));
    return client_is_gone();
  }

  /// Fails unless the store shows that the last `checkpoint_in` was committed.
  failure check_last_commit() {
    const auto& trail = leasehold::internal::token_access::trail_of(tok);
    if (!trail.ends_with_offer())
      return {};
    auto stored = ask<prior>(read_request{tok});
    if (!stored.ok())
      return stored.why();
    if (!trail.lacks_last_offer(found.state, stored->state))
      return {};
    return {ec::work_failed, ec::none,
            std::string{leasehold::internal::uncommitted_text}};
  }

  const leasehold::token tok;
  const prior found;
  const lease_window_ptr window;
  const std::stop_token stop;
  const std::shared_ptr<hold_state> hold;

  /// Whether `release` or `forget` has been tried, successfully or not.
  std::atomic<bool> given_up{false};

private:
  std::weak_ptr<host> owner_;
  std::stop_callback<std::function<void()>> on_stop_;
  thread_holds::entry own_hold_;
};

held_lease::held_lease() noexcept = default;

held_lease::held_lease(held_lease&&) noexcept = default;

held_lease& held_lease::operator=(held_lease&&) noexcept = default;

held_lease::held_lease(std::unique_ptr<impl> ptr) noexcept
  : impl_(std::move(ptr)) {
  // nop
}

held_lease::~held_lease() = default;

const token& held_lease::token() const noexcept {
  static const leasehold::token none;
  return impl_ ? impl_->tok : none;
}

const prior& held_lease::found() const noexcept {
  static const prior none;
  return impl_ ? impl_->found : none;
}

bool held_lease::held() const noexcept {
  return impl_ && impl_->held();
}

duration held_lease::window_left() const noexcept {
  return held() ? std::chrono::duration_cast<duration>(impl_->window->left())
                : duration::zero();
}

bool held_lease::stop_requested() const noexcept {
  return !held() || impl_->stop.stop_requested();
}

std::stop_token held_lease::stop_token() const noexcept {
  if (impl_)
    return impl_->hold->over.get_token();
  static const auto stopped = [] {
    std::stop_source source;
    source.request_stop();
    return source.get_token();
  }();
  return stopped;
}

failure held_lease::why_lost() const {
  if (!impl_)
    return {};
  if (auto why = impl_->hold->why(); why.code != ec::none)
    return why;
  // The lease was ended on purpose, so it does not count as lost even if its
  // time has run out since.
  if (impl_->given_up || impl_->hold->ended)
    return {};
  auto code = impl_->window->why_lost();
  if (code == ec::none)
    return {};
  return {code, ec::none, std::string{explain(code)}};
}

bool held_lease::wait_for(duration pause) const {
  if (!impl_)
    return false;
  auto over = [this] { return stop_requested(); };
  // No notification comes when the lease's time runs out, and each renewal
  // moves that time. So wait at most for the time that is left, and check
  // again.
  while (pause > duration::zero() && !over()) {
    auto part = std::min(pause, window_left());
    impl_->hold->wait(impl_->stop, part, over);
    pause -= part;
  }
  return !over();
}

failure held_lease::wait_lost(std::stop_token stop) const {
  if (!impl_)
    return {};
  auto over = [this] { return !held() || impl_->hold->ended; };
  while (!stop.stop_requested() && !over())
    impl_->hold->wait(stop, window_left(), over);
  return why_lost();
}

result<prior> held_lease::read() const {
  return impl_ ? impl_->ask<prior>(read_request{impl_->tok}) : no_lease();
}

result<void> held_lease::checkpoint(std::optional<std::string> state) {
  if (!impl_)
    return no_lease();
  return impl_->ask(checkpoint_request{impl_->tok, std::move(state)}).why();
}

result<void> held_lease::renew() {
  return impl_ ? impl_->ask(renew_request{impl_->tok}).why() : no_lease();
}

result<void> held_lease::keep() {
  return impl_ ? impl_->ask(keep_request{impl_->tok}).why() : no_lease();
}

void held_lease::stop_renewal() {
  if (!impl_)
    return;
  if (auto to = impl_->owner())
    to->stop_renewal(impl_->tok);
}

result<void> held_lease::release(exit_mode mode) {
  if (!impl_)
    return no_lease();
  auto denial = mode == exit_mode::finished || mode == exit_mode::retired
                  ? impl_->check_last_commit()
                  : failure{};
  if (leasehold::internal::is_declarable(mode))
    impl_->give_up();
  release_request request{impl_->tok, mode};
  // Work that was asked to stop has not failed.
  if (mode == exit_mode::abandoned && impl_->stop.stop_requested())
    request.reason = release_reason::stop;
  if (denial.code != ec::none) {
    request.exit = exit_mode::abandoned;
    request.note.detail = denial.detail;
  }
  auto released = impl_->ask(std::move(request)).why();
  return released.code != ec::none ? released : denial;
}

result<void> held_lease::forget() {
  if (!impl_)
    return no_lease();
  impl_->give_up();
  return impl_->ask(forget_request{impl_->tok}).why();
}

result<held_lease> client::acquire(std::string_view work_id,
                                   acquire_options options) {
  auto owner = impl_;
  if (options.stop.stop_requested())
    return cancelled("stopped before it began");
  acquire_request request;
  request.work_id = work_id;
  request.wait = options.wait;
  request.poll = options.poll;
  request.style = leasehold::internal::style_for(options.wait, options.poll);
  request.timeout = options.timeout;
  request.managed = options.managed;
  request.places = options.places;
  request.is_nested = (options.wait || options.places != 0)
                      && owner->holds->has(request.work_id);
  if (options.wait)
    request.repeats = leasehold::internal::acquire_repeats::once_waiting;
  request.ticket = owner->new_ticket();
  auto ticket = request.ticket;
  caf_scope scope;
  // No timeout: a LEASE answers each call, even when the LEASE ends, and a call
  // that waits for a lease may wait for days.
  auto won
    = owner->call<grant>(owner->lease(), std::move(request), options.stop, [&] {
        post_anon(owner->lease(), cancel_acquire{ticket, false});
      });
  if (!won.ok())
    return won.why();
  return held_lease{std::make_unique<held_lease::impl>(
    owner, std::string{work_id}, std::move(*won), options)};
}

} // namespace leasehold::blocking

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lock_actor.hpp"

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/caf_extensions/placement.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/lock/lock_subject.hpp"
#include "leasehold/protocol/alarms.hpp"
#include "leasehold/protocol/run_end.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace leasehold {

namespace {

using std::chrono::duration_cast;
using namespace std::chrono_literals;

caf::error invalid(std::string detail) {
  return fail(ec::config_invalid, std::move(detail));
}

} // namespace

caf::error check(std::string_view name, const lock_settings& settings) {
  if (auto checked = internal::check_identifier("lock name", name); !checked)
    return invalid(checked.error().detail);
  auto expiration = settings.expiration.value_or(internal::max_duration);
  if (expiration < 10ms || expiration > internal::max_duration)
    return invalid("an expiration of " + internal::format_duration(expiration)
                   + " is out of range; use 10ms to 100 years");
  if (settings.renew < duration::zero() || settings.renew >= expiration)
    return invalid(
      "a renewal interval of " + internal::format_duration(settings.renew)
      + " is invalid; it must be positive and below the expiration of "
      + internal::format_duration(expiration) + ", or zero for a third of it");
  if (settings.acquire_timeout < duration::zero())
    return invalid("the acquire timeout is negative; use zero for no timeout");
  if (settings.release_timeout <= duration::zero())
    return invalid("a release timeout of "
                   + internal::format_duration(settings.release_timeout)
                   + " is invalid; it must be positive");
  if (settings.poll <= duration::zero())
    return invalid("a poll interval of "
                   + internal::format_duration(settings.poll)
                   + " is invalid; it must be positive");
  return {};
}

namespace internal {

/// See lock_actor. Each acquisition is a separate lease with its own owner, so
/// late operations of one cannot affect the next.
class lock : public lock_impl::base {
public:
  lock(caf::actor_config& cfg, lease_actor lease, lock_subject subject)
    : lock_impl::base(cfg), lease_(std::move(lease)),
      subject_(std::move(subject)) {
    // nop
  }

  const char* name() const override {
    return "leasehold.lock";
  }

protected:
  behavior_type make_behavior() override {
    return {
      [this](const lock_request& x) { return take(x); },
      [this](const unlock_request&) { return give_up(ec::released); },
      [this](const cancel_lock& x) {
        if (phase_ == phase::locking && cancelled_with_ == ec::none
            && (x.ticket == 0 || x.ticket == ticket_))
          cancel(ec::cancelled);
      },
      [this](const close_lock& x) -> caf::result<unlocked> {
        closed_ = true;
        ending_ = ending_ || x.end;
        if (x.keep && phase_ == phase::held)
          return unlocked{};
        auto result = give_up(ec::closed);
        end_if_wanted();
        return result;
      },
      [this](const reuse_lock& x) { subject_ = *x.subject; },
      [this](const wake&) { on_wake(); },
    };
  }

  void on_exit() override {
    if (phase_ == phase::locking)
      post_anon(lease_, cancel_acquire{ticket_, false});
    else if (phase_ == phase::held)
      leave_to_caller();
    lease_ = nullptr;
    caller_ = nullptr;
    // Answer all promises, because an open one would keep this actor in memory.
    auto ended = fail(ec::cancelled, "the lock actor ended");
    if (phase_ == phase::locking)
      locking_.deliver(ended);
    for (auto& promise : std::exchange(releasing_, {}))
      promise.deliver(ended);
    // Drop `locking_` too, because it holds a reference to this actor.
    locking_ = {};
  }

private:
  enum class phase : std::uint8_t {
    /// The lock is not held. The record of a failed release may be left.
    idle,
    locking,
    held,
    releasing,
  };

  /// Stops the renewals. The caller may still be at work, so only its end
  /// releases the lock.
  void leave_to_caller() {
    post_anon(lease_, stop_request{owned_});
    auto give_back = [lease = lease_.address(), tok = owned_] {
      if (auto to = caf::actor_cast<lease_actor>(lease))
        post_anon(to, release_request{tok, exit_mode::finished});
    };
    if (!owner_)
      return;
    if (auto alive = caf::actor_cast<caf::actor>(owner_))
      alive->attach_functor(give_back);
    else
      give_back();
  }

  void tie_to(const caf::strong_actor_ptr& caller) {
    auto whom = caf::actor_cast<caf::actor>(caller);
    owner_ = whom.address();
    watches_.add(this, whom, [this](const caf::error&) {
      owner_ = nullptr;
      if (phase_ == phase::locking)
        return cancel(ec::cancelled);
      if (phase_ == phase::held && !view_->lost()) {
        view_->give_up();
        release();
      }
    });
  }

  void untie() {
    if (owner_)
      watches_.remove(this, std::exchange(owner_, nullptr));
  }

  caf::result<lock_grant> take(const lock_request& request) {
    if (is_remote(this, current_sender()))
      return local_only_error(name_);
    if (closed_)
      return fail(ec::closed, "the manager of lock " + printable(name_)
                                + " is closed; use another one");
    if (phase_ == phase::locking || phase_ == phase::releasing)
      return fail(
        ec::busy,
        "another call is "
          + std::string{phase_ == phase::locking ? "locking " : "releasing "}
          + printable(name_) + " through this object");
    if (phase_ == phase::held && !view_->lost())
      return view_->given_up()
               ? fail(ec::busy, "another call is about to release "
                                  + printable(name_) + " through this object")
               : fail(ec::already_locked,
                      "this object already holds " + printable(name_));
    phase_ = phase::locking;
    cancelled_with_ = ec::none;
    owned_ = token{};
    ticket_
      = request.ticket != 0 ? request.ticket : settings_.random->next() | 1;
    acquire_request call;
    call.work_id = name_;
    call.ticket = ticket_;
    call.ttl = settings_.expiration.value_or(duration::zero());
    call.is_nested = request.is_nested;
    call.renew = settings_.renew;
    call.poll = settings_.poll;
    call.timeout = request.wait.value_or(settings_.acquire_timeout);
    call.wait
      = request.wait ? *request.wait > duration::zero() : !settings_.no_wait;
    call.style = style_for(
      call.wait, settings_.polls_sooner_at_first ? 0s : settings_.poll);
    call.is_run = false;
    call.repeats = acquire_repeats::once_waiting;
    caller_ = current_sender();
    untie();
    if (caller_ && settings_.ends_with_caller)
      tie_to(caller_);
    locking_ = make_response_promise<lock_grant>();
    auto promise = locking_;
    ask_for_grant(
      this, lease_, std::move(call), subject_.is_reader,
      [this](grant& won) { on_grant(won); },
      [this](const caf::error& why) { on_refusal(why); });
    return promise;
  }

  void on_grant(const grant& won) {
    owned_ = won.tok;
    exit_ = won.found.exit;
    view_ = std::make_shared<lock_view>(won.window, ++times_taken_, won.tok);
    if (is_gone(std::exchange(caller_, nullptr)))
      cancelled_with_ = ec::cancelled;
    if (cancelled_with_ != ec::none) {
      // The grant has arrived while the request was being cancelled.
      view_->give_up();
      locking_.deliver(
        fail(cancelled_with_, std::string{explain(cancelled_with_)}));
      release();
      return;
    }
    phase_ = phase::held;
    locking_.deliver(lock_grant{won.hold, view_});
  }

  void on_refusal(const caf::error& why) {
    phase_ = phase::idle;
    caller_ = nullptr;
    if (cancelled_with_ != ec::none && code_of(why) == ec::cancelled)
      locking_.deliver(
        fail(cancelled_with_, "stopped waiting for " + printable(name_) + ": "
                                + std::string{explain(cancelled_with_)}));
    else if (code_of(why) == ec::lease_held)
      locking_.deliver(fail(ec::locked, detail_of(why), ec::lease_held));
    else
      locking_.deliver(why);
    on_released({});
  }

  /// Fails a waiting lock_request with `why`, or releases the lock if it is
  /// held.
  caf::result<unlocked> give_up(ec why) {
    switch (phase_) {
      case phase::locking:
        cancel(why);
        break;
      case phase::held:
        if (view_->lost()) {
          // The lock is lost already, so there is nothing to release.
          phase_ = phase::idle;
          owned_ = token{};
          return loss(view_->why_lost());
        }
        view_->give_up();
        release();
        break;
      case phase::idle:
        if (owned_.empty())
          return unlocked{};
        release();
        break;
      case phase::releasing:
        break;
    }
    auto promise = make_response_promise<unlocked>();
    releasing_.push_back(promise);
    return promise;
  }

  caf::error loss(ec why) const {
    return fail(why,
                "the lock " + printable(name_)
                  + " was lost before its release: "
                  + std::string{explain(why)},
                ec::lost);
  }

  void cancel(ec why) {
    cancelled_with_ = why;
    post(this, cancel_acquire{ticket_, false}).send(lease_);
  }

  /// Deletes the record of `owned_`, or leaves it as it was found.
  void release() {
    auto was_held = std::exchange(phase_, phase::releasing) == phase::held;
    repeats_ = make_repeats();
    deadline_.set(0, clock().now() + settings_.release_timeout);
    deadline_.arm(this, lock_impl{this});
    auto answered = [this, own = repeats_, was_held](const caf::error& err) {
      // After an outage, `fenced` may only mean that an earlier attempt has
      // succeeded, or that the record has expired since the release began.
      if (phase_ == phase::releasing && own == repeats_)
        on_released(err, was_held && !repeats_->last_error());
    };
    auto ask = [&](auto request) {
      request.repeats = repeats_;
      post(this, std::move(request))
        .request(lease_, caf::infinite)
        .then([answered](const confirmation&) { answered({}); }, answered);
    };
    if (exit_ == exit_mode::none)
      ask(forget_request{owned_});
    else
      ask(release_request{owned_, unused_exit(exit_), release_reason::unused});
  }

  void on_released(const caf::error& err, bool is_first_try = false) {
    phase_ = phase::idle;
    deadline_.clear();
    untie();
    auto problem
      = err == ec::fenced && is_first_try ? loss(ec::fenced) : caf::error{};
    if (err && !is_released(code_of(err))) {
      auto text = detail_of(err);
      problem
        = fail(code_of(err),
               "the record of lock " + printable(name_)
                 + " may stay until it expires; call release again to retry"
                 + (text.empty() ? std::string{} : ": " + text),
               also_of(err));
    } else {
      owned_ = token{};
    }
    for (auto& promise : std::exchange(releasing_, {})) {
      if (problem)
        promise.deliver(problem);
      else
        promise.deliver(unlocked{});
    }
    end_if_wanted();
  }

  void end_if_wanted() {
    if (ending_ && phase_ == phase::idle)
      quit();
  }

  void on_wake() {
    if (deadline_.pop_due(clock().now()))
      on_released(repeats_->last_error()
                    ? repeats_->last_error()
                    : fail(ec::deadline_exceeded,
                           "no answer within "
                             + format_duration(settings_.release_timeout)));
    deadline_.arm(this, lock_impl{this});
  }

  lease_actor lease_;
  lock_subject subject_;
  const std::string& name_ = subject_.name;
  const lock_settings& settings_ = subject_.settings;
  phase phase_ = phase::idle;
  bool closed_ = false;
  /// Quit as soon as nothing is held.
  bool ending_ = false;

  /// The ticket of the lock_request that is being answered.
  std::uint64_t ticket_ = 0;
  caf::typed_response_promise<lock_grant> locking_;
  caf::strong_actor_ptr caller_;
  /// The actor whose end gives the lock back, if there is one.
  caf::actor_addr owner_;
  watches watches_{this};

  /// The error for the current lock_request, once it has been cancelled.
  ec cancelled_with_ = ec::none;

  /// The token of the current or last acquisition. Empty once its record is
  /// known to be released, or to belong to another holder.
  token owned_;
  /// The exit mode that `owned_` has found. With `none`, the record is deleted.
  exit_mode exit_ = exit_mode::none;
  lock_view_ptr view_;
  std::uint64_t times_taken_ = 0;

  /// The timeout of the release. CAF's own request timeouts are not used,
  /// because each of them wakes the thread of CAF's clock twice.
  alarms<int> deadline_;
  /// Controls the retries of the latest release. It is shared with the LEASE,
  /// which keeps retrying after this actor's timeout for the release has
  /// passed.
  repeats_ptr repeats_;

  /// The callers that wait for the release.
  std::vector<caf::typed_response_promise<unlocked>> releasing_;
};

caf::error complete(lock_subject& x, const lease_actor& lease) {
  auto& [name, settings, is_reader] = x;
  if (!lease)
    return fail(ec::nil_backend, "a lock needs a lease actor",
                ec::config_invalid);
  if (is_reader && !releases_of(lease))
    return fail(ec::config_invalid,
                "a shared lock needs a lease actor of this process that comes "
                "from spawn_lease or open_lease");
  if (const auto* facts = fleet::facts_of(lease);
      facts != nullptr && !settings.expiration)
    settings.expiration = std::max<duration>(facts->ttl, 10ms);
  if (auto err = leasehold::check(name, settings))
    return err;
  if (settings.renew <= duration::zero())
    settings.renew = settings.expiration.value_or(duration::zero()) / 3;
  settings.acquire_timeout = std::min(settings.acquire_timeout, max_duration);
  settings.release_timeout = std::min(settings.release_timeout, max_duration);
  if (!settings.random)
    settings.random = system_random();
  return {};
}

lock_actor spawn_lock_for(caf::actor_system& sys, lease_actor lease,
                          lock_subject subject) {
  return lock_actor{spawn_lendable<lock>(sys, nullptr, lending::for_calls,
                                         std::move(lease), std::move(subject))};
}

namespace {

spawned<lock_actor> spawn_lock_as(caf::actor_system& sys, lease_actor lease,
                                  lock_subject subject) {
  if (auto err = complete(subject, lease))
    return err;
  return spawn_lock_for(sys, std::move(lease), std::move(subject));
}

} // namespace

} // namespace internal

spawned<lock_actor> spawn_lock(caf::actor_system& sys, lease_actor lease,
                               std::string name, lock_settings settings) {
  return internal::spawn_lock_as(sys, std::move(lease),
                                 {std::move(name), std::move(settings), false});
}

spawned<lock_actor> spawn_shared_lock(caf::actor_system& sys, lease_actor lease,
                                      std::string name,
                                      lock_settings settings) {
  return internal::spawn_lock_as(sys, std::move(lease),
                                 {std::move(name), std::move(settings), true});
}

} // namespace leasehold

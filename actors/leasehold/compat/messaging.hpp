// SPDX-License-Identifier: Apache-2.0
//
// Typed interfaces, error codes, sending and monitoring.
#pragma once

#include "leasehold/compat/version.hpp"

#include <functional>
#include <map>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>

namespace leasehold {

// -- typed actors: one spelling of signatures --------------------------------

#if LEASEHOLD_CAF_017
namespace detail {
template <class Sig>
struct legacy_sig;

template <class... Out, class... In>
struct legacy_sig<caf::result<Out...>(In...)> {
  using type = typename caf::replies_to<In...>::template with<Out...>;
};
} // namespace detail
/// A typed actor with signatures such as `caf::result<int>(add)`.
template <class... Sigs>
using actor_with = caf::typed_actor<typename detail::legacy_sig<Sigs>::type...>;
#else
template <class... Sigs>
using actor_with = caf::typed_actor<Sigs...>;
#endif

namespace detail {

/// Whether a handle is untyped, or its interface has `caf::result<void>(T)`.
template <class Handle, class T>
constexpr bool takes_message() {
  if constexpr (std::is_same_v<typename Handle::signatures, caf::none_t>)
    return true;
  else
    return caf::detail::tl_subset_of<
      typename actor_with<caf::result<void>(T)>::signatures,
      typename Handle::signatures>::value;
}

} // namespace detail

// -- error codes -------------------------------------------------------------

#if LEASEHOLD_CAF_017
/// Declares an enum as an error code. Use it at global scope. `category` has at
/// most 10 characters.
#  define LEASEHOLD_ERROR_CODE(type, category)                                 \
    CAF_ERROR_CODE_ENUM(type, category)
#else
#  define LEASEHOLD_ERROR_CODE(type, category) CAF_ERROR_CODE_ENUM(type)
#endif

namespace internal {

/// Returns the code if `x` is of category `E`.
template <class E>
std::optional<E> error_as(const caf::error& x) {
#if LEASEHOLD_CAF_017
  auto match = x && x.category() == caf::detail::error_factory<E>::category;
#else
  auto match = x && x.category() == caf::type_id_v<E>;
#endif
  if (match)
    return static_cast<E>(x.code());
  return std::nullopt;
}

/// An exit reason that compares equal to user_shutdown, and carries `context`
/// as extra data.
caf::error shutdown_with(caf::message context);

template <class T, class U>
caf::error shutdown_with(T first, U second) {
  return shutdown_with(caf::make_message(std::move(first), std::move(second)));
}

} // namespace internal

// -- messages: post(self, ...) is self->mail(...) of CAF 1.x ------------------

#if LEASEHOLD_CAF_017

template <class Self, class... Ts>
class [[nodiscard]] post_t {
public:
  post_t(Self self, std::tuple<Ts...> xs) : self_(self), xs_(std::move(xs)) {
  }

  post_t delay(caf::actor_clock::duration_type x) && {
    delay_ = x;
    return std::move(*this);
  }

  template <class Handle>
  void send(const Handle& to) && {
    apply([&](Ts&... xs) {
      if (delay_ > caf::actor_clock::duration_type::zero())
        self_->delayed_send(to, delay_, std::move(xs)...);
      else
        self_->send(to, std::move(xs)...);
    });
  }

  // Takes a timespan and not any duration, because CAF 0.17 knows no unit above
  // minutes.
  template <class Handle>
  auto request(const Handle& to, caf::timespan timeout) && {
    return apply(
      [&](Ts&... xs) { return self_->request(to, timeout, std::move(xs)...); });
  }

  template <class Handle>
  auto request(const Handle& to, caf::infinite_t timeout) && {
    return apply(
      [&](Ts&... xs) { return self_->request(to, timeout, std::move(xs)...); });
  }

  template <class Handle>
  auto delegate(const Handle& to) && {
    return apply(
      [&](Ts&... xs) { return self_->delegate(to, std::move(xs)...); });
  }

private:
  template <class F>
  auto apply(F f) {
    return std::apply(f, xs_);
  }

  Self self_;
  std::tuple<Ts...> xs_;
  caf::actor_clock::duration_type delay_{0};
};

template <class Self, class... Ts>
auto post(Self* self, Ts&&... xs) {
  return post_t<Self*, std::decay_t<Ts>...>{self, {std::forward<Ts>(xs)...}};
}

template <class... Ts>
auto post(caf::scoped_actor& self, Ts&&... xs) {
  return post(self.ptr(), std::forward<Ts>(xs)...);
}

#else

template <class Self, class... Ts>
auto post(Self&& self, Ts&&... xs) {
  return self->mail(std::forward<Ts>(xs)...);
}

#endif

template <class Handle, class... Ts>
void post_anon(const Handle& to, Ts&&... xs) {
#if LEASEHOLD_CAF_017
  caf::anon_send(to, std::forward<Ts>(xs)...);
#else
  caf::anon_mail(std::forward<Ts>(xs)...).send(to);
#endif
}

// -- monitoring with a callback ----------------------------------------------

namespace internal {

/// Monitors actors for its owner, and runs a callback when one of them ends.
/// Each monitored actor has one callback.
class watches {
public:
  using callback = std::function<void(const caf::error&)>;

#if LEASEHOLD_CAF_017
  template <class Self>
  explicit watches(Self* self) {
    self->set_down_handler([this](caf::down_msg& msg) {
      if (auto node = cbs_.extract(msg.source))
        node.mapped()(msg.reason);
    });
  }

  template <class Self, class Handle>
  void add(Self* self, const Handle& whom, callback fn) {
    if (cbs_.insert_or_assign(whom.address(), std::move(fn)).second)
      self->monitor(whom);
  }

  template <class Self>
  void remove(Self* self, const caf::actor_addr& whom) {
    if (cbs_.erase(whom) > 0)
      self->demonitor(whom);
  }

private:
  std::map<caf::actor_addr, callback> cbs_;
#else
  template <class Self>
  explicit watches(Self*) {
  }

  template <class Self, class Handle>
  void add(Self* self, const Handle& whom, callback fn) {
    auto addr = whom.address();
    auto& slot = cbs_[addr];
    slot.dispose();
    // The callback erases its own entry, whose address would otherwise keep the
    // memory of the ended actor allocated.
    auto once = [this, addr, fn = std::move(fn)](const caf::error& reason) {
      cbs_.erase(addr);
      fn(reason);
    };
    slot = self->monitor(whom, std::move(once));
  }

  template <class Self>
  void remove(Self*, const caf::actor_addr& whom) {
    if (auto node = cbs_.extract(whom))
      node.mapped().dispose();
  }

private:
  std::map<caf::actor_addr, caf::disposable> cbs_;
#endif
};

} // namespace internal

#if !LEASEHOLD_CAF_017
namespace detail {

void quit_with(caf::scheduled_actor* self, caf::abstract_actor* whom);

} // namespace detail
#endif

/// Makes `self` quit when `whom` does, with the same reason and ahead of what
/// waits in its mailbox. Takes over the down handler of `self` on CAF 0.17.
template <class Self, class Handle>
void end_with(Self* self, const Handle& whom) {
#if LEASEHOLD_CAF_017
  self->template monitor<caf::message_priority::high>(whom);
  self->set_down_handler([self, addr = whom.address()](caf::down_msg& msg) {
    if (msg.source == addr)
      self->quit(std::move(msg.reason));
  });
#else
  detail::quit_with(self, caf::actor_cast<caf::abstract_actor*>(whom));
#endif
}

/// Creates the behavior of a typed actor that handles exit messages (links,
/// send_exit) itself: `fn` runs for each, `fs` are the handlers.
template <class Self, class F, class... Fs>
typename Self::behavior_type exit_aware(Self* self, F fn, Fs... fs) {
#if LEASEHOLD_CAF_017
  self->set_exit_handler(std::move(fn));
  return {std::move(fs)...};
#else
  (void)self;
  return {std::move(fs)...,
          [fn = std::move(fn)](caf::exit_msg& msg) mutable { fn(msg); }};
#endif
}

} // namespace leasehold

// SPDX-License-Identifier: Apache-2.0
//
// Receives typed messages in callbacks, for code that is not an actor or must
// not wait for the scheduler. A callback runs on the thread that sends the
// message, so it must not block.
#pragma once

#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/compat/messaging.hpp"

#include <utility>

namespace leasehold::internal {

template <class Reply, class Handle, class Request>
constexpr void require_request() {
  using wanted = actor_with<caf::result<Reply>(Request)>;
  static_assert(caf::detail::tl_subset_of<typename wanted::signatures,
                                          typename Handle::signatures>::value,
                "the interface has no such request with this reply");
}

/// Sends a request that has no timeout. `then` gets a caf::expected<Reply>,
/// once.
template <class Reply, class Handle, class Request, class F>
void ask_then(const Handle& whom, Request request, F then) {
  require_request<Reply, Handle, Request>();
  if (!whom)
    return then(
      caf::expected<Reply>{caf::make_error(caf::sec::request_receiver_down)});
  // In virtual time, CAF 1.1 answers a request to an ended actor twice.
  auto receive = [fn = std::move(then), is_answered = false](
                   inbox& self, envelope& got, executor*) mutable {
    if (!got.id.is_response() || std::exchange(is_answered, true))
      return;
    inbox::close(self.handle());
    if (auto* reply = content_as<Reply>(got.content))
      return fn(caf::expected<Reply>{std::move(*reply)});
    auto* why = content_as<caf::error>(got.content);
    fn(caf::expected<Reply>{
      why != nullptr && *why ? *why
                             : caf::make_error(caf::sec::unexpected_response)});
  };
  auto to = caf::actor_cast<caf::strong_actor_ptr>(whom);
  deliver(to, {inbox::make(*to->home_system, std::move(receive)),
               caf::make_message_id(1), caf::make_message(std::move(request))});
}

/// An actor that calls `fn` with each `T` that it gets.
template <class T, class F>
auto make_sink(caf::actor_system& sys, F fn) {
  return caf::actor_cast<actor_with<caf::result<void>(T)>>(
    inbox::make(sys, [fn = std::move(fn)](inbox&, envelope& got, executor*) {
      if (auto* what = content_as<T>(got.content))
        fn(*what);
    }));
}

/// Calls `fn` after `delay`, on the thread of the clock. `fn` must not set a
/// timer, because on CAF 0.17 that call may wait for the clock.
inline void call_after(caf::actor_system& sys, caf::timespan delay,
                       std::function<void()> fn) {
  auto to = caf::actor_cast<caf::actor>(inbox::make(
    sys, [fn = std::move(fn)](inbox&, envelope&, executor*) { fn(); }));
#if LEASEHOLD_CAF_017
  caf::delayed_anon_send(to, delay, true);
#else
  // Use `schedule`, because `delay` would ignore the virtual clock of a test.
  caf::anon_mail(true).schedule(sys.clock().now() + delay).send(to);
#endif
}

/// An actor that answers each request with `why`.
template <class Handle>
Handle make_refuser(caf::actor_system& sys, caf::error why) {
  return caf::actor_cast<Handle>(
    inbox::make(sys, [reply = caf::make_message(std::move(why))](
                       inbox& self, envelope& what, executor* from) {
      answer_once(what, self.handle(), reply, from);
    }));
}

/// Makes an actor that forwards messages of any type and keeps their sender.
/// For each message it calls `route(send)`, and `route` calls `send(receiver)`
/// to choose where the message goes.
template <class F>
caf::strong_actor_ptr make_forwarder(caf::actor_system& sys, F route) {
  return inbox::make(
    sys, [route = std::move(route)](inbox&, envelope& what, executor*) {
      route(
        [&](const caf::strong_actor_ptr& to) { deliver(to, std::move(what)); });
    });
}

} // namespace leasehold::internal

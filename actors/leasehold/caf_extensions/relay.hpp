// SPDX-License-Identifier: Apache-2.0
//
// Lets typed actors forward users' messages, which may have any type.
#pragma once

#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/caf_extensions/gate.hpp"
#include "leasehold/support/immovable.hpp"

#include <cstdint>
#include <utility>

namespace leasehold::internal {

/// Wraps `x` in a caf::message, which can hold values of any type.
template <class T>
caf::message any_message(T x) {
  return caf::make_message(std::move(x));
}

/// The error that `x` contains, or no error if `x` contains something else.
inline caf::error error_in(const caf::message& x) {
  return x.match_elements<caf::error>() ? x.get_as<caf::error>(0)
                                        : caf::error{};
}

/// Sends a typed message in the name of `sender`, unless `to` is null.
template <class Handle, class T>
void post_as(caf::strong_actor_ptr sender, const Handle& to, T what,
             executor* from = nullptr) {
  static_assert(detail::takes_message<Handle, T>(),
                "the interface has no such message");
  deliver(caf::actor_cast<caf::strong_actor_ptr>(to), std::move(sender),
          std::move(what), from);
}

/// Whether an actor has called `quit`, even in a handler that is still running.
inline bool is_quitting(const caf::actor& whom) {
  return whom->getf(caf::abstract_actor::is_shutting_down_flag);
}

/// Makes an actor that calls `on_exit` with its own ID and the reason of each
/// exit message, and answers all other messages with `refusal`. Only
/// inbox::close ends it.
template <class F>
caf::strong_actor_ptr make_stand_in(caf::actor_system& sys, caf::error refusal,
                                    F on_exit) {
  return inbox::make(sys, [on_exit, reply = any_message(std::move(refusal))](
                            inbox& self, envelope& what, executor* from) {
    if (auto* exit = content_as<caf::exit_msg>(what.content))
      on_exit(self.id(), exit->reason);
    else
      answer_once(what, self.handle(), reply, from);
  });
}

/// Identifies a request that a `relay` has sent. The caller chooses both parts:
/// `subject` names what the request is about, such as an entity, and `count`
/// tells the requests about one subject apart.
struct relay_key {
  std::uint64_t subject = 0;
  std::uint16_t count = 0;
};

struct relayed_answer {
  relay_key key;
  caf::message content;
};

/// Sends requests on behalf of an actor, and hands each answer to a callback.
/// It scales to any number of open requests, whereas CAF searches the open
/// requests of an actor one by one.
class relay : immovable {
public:
  /// `on_answer` gets a relayed_answer and an executor, on any thread.
  template <class F>
  relay(caf::actor_system& sys, F on_answer)
    : port_(
      inbox::make(sys, [on_answer](inbox&, envelope& got, executor* from) {
        last_answer_
          = {got.sender ? got.sender->id() : 0, answered_request(got.id)};
        if (auto number = answered_request(got.id) & ~detail::gate::tracked)
          on_answer(relayed_answer{{number >> count_bits,
                                    static_cast<std::uint16_t>(number)},
                                   std::move(got.content)},
                    from);
      })) {
    // nop
  }

  ~relay() {
    // If a receiver has delegated a request to another process, the middleman
    // keeps the inbox alive until it is closed.
    inbox::close(port_);
  }

  /// Passes a user's message on as a request.
  void pass(const caf::actor& to, relay_key key, caf::message content,
            executor* from) {
    deliver(caf::actor_cast<caf::strong_actor_ptr>(to),
            {port_, caf::make_message_id(number_of(key)), std::move(content)},
            from);
  }

  /// Sends a typed request, whose answer is a `Reply` or an error.
  template <class Reply, class Handle, class Request>
  void ask(const Handle& to, relay_key key, Request what, executor* from) {
    require_request<Reply, Handle, Request>();
    pass(caf::actor_cast<caf::actor>(to), key, any_message(std::move(what)),
         from);
  }

  /// Whether the worker behind `gate` has begun this request.
  static bool has_passed(const detail::gate& gate, relay_key key) {
    return gate.last_tracked() == number_of(key);
  }

  /// Whether the worker has called `store_then` for this request, which will
  /// answer it once the worker's state is stored.
  static bool is_promised(const detail::gate& gate, relay_key key) {
    return gate.last_promised() == number_of(key);
  }

  /// Whether the running handler of `worker` still owes the answer to a
  /// request. That is false for a timer's handler, and for one that has just
  /// answered. Call it on the worker's thread.
  static bool is_answering(const detail::gate& gate, caf::actor_id worker) {
    auto number = gate.last_tracked();
    return !gate.is_in_plain_message && gate.last_promised() != number
           && last_answer_ != std::pair{worker, number};
  }

private:
  /// The sender's actor ID and the request ID of the last answer that the
  /// current thread has sent to any relay. `is_answering` reads it.
  static inline thread_local std::pair<caf::actor_id, std::uint64_t>
    last_answer_;

  static constexpr int count_bits = 16;

  static std::uint64_t number_of(relay_key key) {
    return detail::gate::tracked | key.subject << count_bits | key.count;
  }

  caf::strong_actor_ptr port_;
};

/// Makes an actor that holds messages back. For each message it calls
/// `keep(send)`. A later call of `send(receiver)` forwards the message with its
/// original sender.
template <class Handle, class F>
Handle make_deferrer(caf::actor_system& sys, F keep) {
  return caf::actor_cast<Handle>(
    inbox::make(sys, [keep](inbox&, envelope& what, executor*) {
      keep([kept = std::move(what)](const Handle& to) mutable {
        deliver(caf::actor_cast<caf::strong_actor_ptr>(to), std::move(kept));
      });
    }));
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// Messages of any type, sent and received without handlers.
#pragma once

#include "leasehold/caf_extensions/passive_actor.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

namespace leasehold::internal {

using detail::executor;

/// A message with its sender and its ID.
struct envelope {
  caf::strong_actor_ptr sender;
  caf::message_id id;
  caf::message content;
};

/// The number of the request that a message answers, or 0.
inline std::uint64_t answered_request(caf::message_id id) {
  return id.is_response()
           ? id.integer_value() & caf::message_id::request_id_mask
           : 0;
}

/// Enqueues a message, unless `to` is null. If `from` is the context of the
/// calling actor, CAF can schedule the receiver on the same thread, so that no
/// other thread has to wake up.
inline void deliver(const caf::strong_actor_ptr& to, envelope what,
                    executor* from = nullptr) {
  if (!to)
    return;
#if LEASEHOLD_CAF_017
  auto item = caf::make_mailbox_element(std::move(what.sender), what.id, {},
                                        std::move(what.content));
#else
  auto item = caf::make_mailbox_element(std::move(what.sender), what.id,
                                        std::move(what.content));
#endif
  to->enqueue(std::move(item), from);
}

/// Delivers `what` as a plain message, which expects no response.
template <class T>
void deliver(const caf::strong_actor_ptr& to, caf::strong_actor_ptr sender,
             T what, executor* from = nullptr) {
  deliver(to,
          {std::move(sender), caf::make_message_id(),
           caf::make_message(std::move(what))},
          from);
}

/// Takes the sender and ID of the message that `self` is handling, and keeps
/// CAF from answering it. Returns nothing for a response, or if the message is
/// answered already.
inline std::optional<envelope> take_request(caf::local_actor* self) {
  auto* current = self->current_mailbox_element();
  if (current == nullptr || current->mid.is_response()
      || current->mid.is_answered())
    return {};
  envelope result{current->sender, current->mid, {}};
  current->mid.mark_as_answered();
  return result;
}

/// Answers a message; later calls do nothing. If the message is not a request,
/// a result goes back as a plain message and an error is dropped, as in CAF.
inline void answer_once(envelope& request, caf::strong_actor_ptr sender,
                        caf::message content, executor* from) {
  auto to = std::exchange(request.sender, nullptr);
  if (request.id.is_request())
    deliver(to,
            {std::move(sender), request.id.response_id(), std::move(content)},
            from);
  else if (!content.empty() && !content.match_elements<caf::error>())
    deliver(to, {std::move(sender), caf::make_message_id(), std::move(content)},
            from);
}

/// Whether `why` is the error that CAF sends when the receiver of a request has
/// not answered it.
inline bool is_broken_request(const caf::error& why) {
#if !LEASEHOLD_CAF_017
  if (why == caf::sec::broken_promise)
    return true;
#endif
  return why == caf::sec::request_receiver_down;
}

/// An actor without a mailbox that passes each message to a function, on the
/// sender's thread. No message can end it.
class inbox : public caf::actor_proxy {
public:
  using receiver = std::function<void(inbox& self, envelope&, executor* from)>;

  inbox(caf::actor_config& cfg, receiver fn)
    : caf::actor_proxy(cfg), fn_(std::move(fn)) {
    // nop
  }

  static caf::strong_actor_ptr make(caf::actor_system& sys, receiver fn) {
    return make_passive<inbox, caf::strong_actor_ptr>(sys, std::move(fn));
  }

  /// Tells the monitors of an inbox that it has ended. CAF's network layer is
  /// one of them, and keeps each sender of a remote message alive until then.
  /// Later messages still reach the inbox's function.
  static void close(const caf::strong_actor_ptr& whom, caf::error reason = {}) {
    if (whom)
      static_cast<inbox*>(whom->get())->cleanup(std::move(reason), nullptr);
  }

  caf::strong_actor_ptr handle() {
    return ctrl();
  }

  const char* name() const override {
    return "leasehold.inbox";
  }

#if LEASEHOLD_CAF_017
  void enqueue(caf::mailbox_element_ptr what, executor* from) override {
    envelope got{std::move(what->sender), what->mid,
                 what->move_content_to_message()};
    fn_(*this, got, from);
  }

  void on_destroy() override {
    cleanup(caf::exit_reason::unreachable, nullptr);
    caf::actor_proxy::on_destroy();
  }
#else
  bool enqueue(caf::mailbox_element_ptr what, executor* from) override {
    envelope got{std::move(what->sender), what->mid, std::move(what->payload)};
    fn_(*this, got, from);
    return true;
  }

  void force_close_mailbox() override {
    // An inbox has no mailbox.
  }
#endif

  void kill_proxy(executor*, caf::error) override {
    // nop
  }

private:
  receiver fn_;
};

/// The content of `x` if it is a single `T`, otherwise null.
template <class T>
T* content_as(caf::message& x) {
  return x.match_elements<T>() ? &x.get_mutable_as<T>(0) : nullptr;
}

} // namespace leasehold::internal

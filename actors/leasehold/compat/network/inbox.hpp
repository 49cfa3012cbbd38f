// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/compat/passive_actor.hpp"

#include <cstdint>
#include <functional>
#include <utility>

namespace leasehold::network {

/// Lets code that is not an actor receive messages: passes each to a function,
/// on the sender's thread. No message can end it.
class inbox : public caf::actor_proxy {
public:
  /// The number is that of the request which the message answers, or 0.
  using receiver = std::function<void(std::uint64_t, caf::message)>;

  inbox(caf::actor_config& cfg, receiver fn)
    : caf::actor_proxy(cfg), fn_(std::move(fn)) {
    // nop
  }

  static caf::strong_actor_ptr make(caf::actor_system& sys, receiver fn) {
    return make_passive<inbox, caf::strong_actor_ptr>(sys, std::move(fn));
  }

  static std::uint64_t answered(caf::message_id id) {
    return id.is_response()
             ? id.integer_value() & caf::message_id::request_id_mask
             : 0;
  }

  /// Sends request number `id`, or a plain message if that is 0.
  static void send(const caf::strong_actor_ptr& from,
                   const caf::strong_actor_ptr& to, std::uint64_t id,
                   caf::message what) {
    auto mid = caf::make_message_id(id);
#if LEASEHOLD_CAF_017
    auto item = caf::make_mailbox_element(from, mid, {}, std::move(what));
#else
    auto item = caf::make_mailbox_element(from, mid, std::move(what));
#endif
    to->enqueue(std::move(item), nullptr);
  }

  const char* name() const override {
    return "leasehold.inbox";
  }

#if LEASEHOLD_CAF_017
  void enqueue(caf::mailbox_element_ptr what, caf::execution_unit*) override {
    fn_(answered(what->mid), what->move_content_to_message());
  }

  void kill_proxy(caf::execution_unit*, caf::error) override {
    // nop
  }
#else
  bool enqueue(caf::mailbox_element_ptr what, caf::scheduler*) override {
    fn_(answered(what->mid), std::move(what->payload));
    return true;
  }

  void kill_proxy(caf::scheduler*, caf::error) override {
    // nop
  }

  void force_close_mailbox() override {
    // There is none.
  }
#endif

private:
  receiver fn_;
};

/// The content of `x` if it is a single `T`, otherwise null.
template <class T>
T* content_as(caf::message& x) {
  return x.match_elements<T>() ? &x.get_mutable_as<T>(0) : nullptr;
}

} // namespace leasehold::network

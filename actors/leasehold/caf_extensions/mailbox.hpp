// SPDX-License-Identifier: Apache-2.0
//
// Direct access to the mailbox of an actor.
#pragma once

#include "leasehold/caf_extensions/gate.hpp"
#include "leasehold/caf_extensions/passive_actor.hpp"

#include <utility>

namespace leasehold::detail {

template <class T>
caf::mailbox_element_ptr anonymous_mail(T what,
                                        caf::message_priority priority
                                        = caf::message_priority::normal) {
  auto id = caf::make_message_id(priority);
#if LEASEHOLD_CAF_017
  return caf::make_mailbox_element(nullptr, id, {}, std::move(what));
#else
  return caf::make_mailbox_element(nullptr, id, std::move(what));
#endif
}

/// Sends a kill ahead of the mailbox, unless the actor is gone.
inline void kill_urgently(const caf::actor_addr& whom) {
  if (auto alive = caf::actor_cast<caf::strong_actor_ptr>(whom))
    alive->enqueue(anonymous_mail(caf::exit_msg{{}, caf::exit_reason::kill},
                                  caf::message_priority::high),
                   nullptr);
}

/// False for an actor that only stands for another, such as an inbox.
inline bool has_mailbox(const caf::actor& whom) {
  return internal::object_of<caf::local_actor>(whom) != nullptr;
}

inline bool is_blocking(const caf::strong_actor_ptr& whom) {
  return whom->get()->getf(caf::abstract_actor::is_blocking_flag);
}

/// Whether `x` comes from that actor, and is neither a request nor an answer.
inline bool is_plain_message_from(caf::actor_id sender,
                                  const caf::mailbox_element& x) {
  return x.mid.is_async() && x.sender && x.sender->id() == sender;
}

/// Whether `x` is a message or a request that another actor has for `receiver`,
/// and not one of CAF's own.
bool is_mail_for(caf::actor_id receiver, const caf::mailbox_element& x);

/// Calls `then` when `whom` has got to the end of its mailbox, or has ended.
/// The marker is the answer to no request, which an actor drops unseen.
/// @pre !is_blocking(whom), since such an actor would keep it.
void send_marker(const caf::strong_actor_ptr& whom, std::function<void()> then);

#if !LEASEHOLD_CAF_017
/// From now on `own` sees each message before `self` does.
void put_in_mailbox(caf::scheduled_actor* self, gate* own);
#endif

} // namespace leasehold::detail

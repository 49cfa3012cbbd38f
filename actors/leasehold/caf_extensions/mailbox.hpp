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

/// Sends a kill message that overtakes the messages in the actor's mailbox,
/// unless the actor is gone.
inline void kill_urgently(const caf::actor_addr& whom) {
  if (auto alive = caf::actor_cast<caf::strong_actor_ptr>(whom))
    alive->enqueue(anonymous_mail(caf::exit_msg{{}, caf::exit_reason::kill},
                                  caf::message_priority::high),
                   nullptr);
}

/// Whether `whom` is a local actor with a mailbox. False for a proxy, such as
/// an `inbox` or the handle of a remote actor.
inline bool has_mailbox(const caf::actor& whom) {
  return internal::object_of<caf::local_actor>(whom) != nullptr;
}

inline bool is_blocking(const caf::strong_actor_ptr& whom) {
  return whom->get()->getf(caf::abstract_actor::is_blocking_flag);
}

/// Whether `x` is a message or a request. Responses and CAF's system messages
/// do not count.
bool is_mail(const caf::mailbox_element& x);

/// Whether `x` is mail that another actor has sent to `receiver`.
inline bool is_mail_for(caf::actor_id receiver, const caf::mailbox_element& x) {
  return is_mail(x)
         && !(x.mid.is_async() && x.sender && x.sender->id() == receiver);
}

/// The ID of a marker; see send_marker.
inline caf::message_id marker_id() {
  return caf::make_message_id(gate::tracked - 1).response_id();
}

/// Calls `then` when `whom` has handled all that is in its mailbox now, or has
/// ended. To find out, it sends `whom` a marker: a response to a request that
/// was never made, which an actor drops without calling a handler.
/// @pre !is_blocking(whom), since a blocking actor would keep the marker.
void send_marker(const caf::strong_actor_ptr& whom, std::function<void()> then);

#if !LEASEHOLD_CAF_017
/// Puts the gate `own` into the mailbox of `self`, so that the gate checks each
/// message before the actor sees it.
void put_in_mailbox(caf::scheduled_actor* self, gate* own);
#endif

} // namespace leasehold::detail

// SPDX-License-Identifier: Apache-2.0
//
// Direct access to the mailbox of an actor.
#pragma once

#include "leasehold/compat/gate.hpp"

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

#if !LEASEHOLD_CAF_017
/// From now on `own` sees each message before `self` does.
void put_in_mailbox(caf::scheduled_actor* self, gate* own);
#endif

} // namespace leasehold::detail

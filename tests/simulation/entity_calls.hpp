// SPDX-License-Identifier: Apache-2.0
//
// Sends requests and records their answers in an entity_history. CAF's own
// `request` would hide a second answer.
#pragma once

#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/messages.hpp"

#include "simulation/entity_checker.hpp"

namespace leasehold::proof {

/// Sends the request with this `index` to `to`. The answer goes to `from`,
/// which must be an inbox that calls note_answer.
inline void send_call(const caf::actor& to, const caf::strong_actor_ptr& from,
                      std::size_t index) {
  internal::deliver(caf::actor_cast<caf::strong_actor_ptr>(to),
                    {from, caf::make_message_id(index + 1),
                     caf::make_message(static_cast<std::int64_t>(index))});
}

inline entity_call& note_answer(entity_history& all, internal::envelope& got,
                                instant now) {
  auto& x = all.calls.at(internal::answered_request(got.id) - 1);
  if (++x.answers > 1)
    return x;
  x.answered = now;
  if (auto* reply = internal::content_as<std::int64_t>(got.content)) {
    x.reply = *reply;
  } else if (auto* why = internal::content_as<caf::error>(got.content)) {
    x.code = internal::error_as<ec>(*why).value_or(ec::work_failed);
    x.detail = render(*why);
  }
  return x;
}

} // namespace leasehold::proof

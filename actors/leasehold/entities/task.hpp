// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/compat/inbox.hpp"
#include "leasehold/messages.hpp"

#include <functional>
#include <utility>

namespace leasehold::internal {

/// Runs `fn` on a turn of an actor that accepts tasks, unless that has ended.
inline void run_on(const caf::actor_addr& whom, std::function<void()> fn,
                   executor* from = nullptr) {
  deliver(caf::actor_cast<caf::strong_actor_ptr>(whom), nullptr,
          task{std::move(fn)}, from);
}

} // namespace leasehold::internal

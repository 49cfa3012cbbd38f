// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <cstddef>
#include <functional>

namespace leasehold {

/// Spawns a single BACKEND on a thread of its own.
backend_actor spawn_backend(caf::actor_system& sys, backend::store_ptr store);

namespace internal {

/// Opens another session of the same store. Called once per session before the
/// actors start; must not return null.
using session_factory = std::function<backend::store_ptr()>;

/// Spawns a ROUTER over `sessions` BACKENDs for ordinary work, one that only
/// renews, so that no other statement can delay a renewal, and one for lists
/// and sweeps. A BACKEND whose session has no connection borrows one that
/// works. For a store that serializes all writers anyway a single BACKEND
/// (spawn_backend) is better.
backend_actor spawn_backends(caf::actor_system& sys,
                             const session_factory& factory,
                             std::size_t sessions);

} // namespace internal

} // namespace leasehold

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/lease_options.hpp"
#include "leasehold/messages.hpp"

namespace leasehold {

/// Spawns a LEASE and its RENEWAL over `store`; calls nothing yet. Fails with
/// config_invalid and a code of its own (nil_backend, ttl_invalid,
/// holder_invalid). Any number of actors may share one LEASE.
spawned<lease_actor> spawn_lease(caf::actor_system& sys, backend_actor store,
                                 lease_options options);

} // namespace leasehold

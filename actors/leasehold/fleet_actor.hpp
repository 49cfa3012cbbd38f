// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <chrono>

namespace leasehold {

/// Spawns a FLEET, which pauses work, hands it over and finds holders. Pools do
/// not need one. `store_timeout` limits each call to the store. Fails with
/// config_invalid.
spawned<fleet_actor> spawn_fleet(caf::actor_system& sys, backend_actor store,
                                 duration store_timeout
                                 = std::chrono::seconds{5});

} // namespace leasehold

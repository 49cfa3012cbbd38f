// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/network/options.hpp"

#include <string>
#include <vector>

namespace leasehold {

/// Spawns a backend_actor that reaches its store through one of `endpoints`,
/// each "HOST:PORT". All of them must serve the same store.
///
/// Returns at once, and fails only with config_invalid. Connections are made on
/// first use and after every fault. While no node answers, operations fail as
/// in any outage of a store. `sys` does not need CAF's middleman.
spawned<backend_actor> connect(caf::actor_system& sys,
                               const std::vector<std::string>& endpoints,
                               connect_options options = {});

} // namespace leasehold

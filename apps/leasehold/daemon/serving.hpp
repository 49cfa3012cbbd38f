// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/log/outage_log.hpp"
#include "leasehold/network/node.hpp"

#include <memory>

namespace leasehold::app {

/// Starts a node that serves `store` to other processes, as the `network`
/// section of the configuration says. @throws std::runtime_error if the node
/// cannot be started.
std::unique_ptr<node> start_serving(caf::actor_system& sys, backend_actor store,
                                    const backend::store_source& source,
                                    const config::network_options& settings,
                                    logger& log, outage_log& outages,
                                    std::shared_ptr<node_observer> counts);

} // namespace leasehold::app

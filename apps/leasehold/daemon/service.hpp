// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/caf.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/messages.hpp"

#include <memory>

namespace leasehold::app {

class holdings;
class logger;
class monitor;

/// Publishes the status of a monitor: over HTTP, if `http.listen` is set, and
/// to the service manager, if there is one. Probes the store periodically, so
/// that health checks never wait for it.
/// It ends with the result, which must not outlive the actor system.
/// @throws std::runtime_error if it cannot listen.
std::shared_ptr<void> start_service(monitor& watch, const holdings& held,
                                    caf::actor_system& sys,
                                    const backend_actor& store,
                                    const backend::store_source& source,
                                    const config::file& settings, logger& log);

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <stop_token>

namespace leasehold::fleet {

using fleet_call_actor
  = actor_with<caf::result<pause_report>(pause_request),
               caf::result<resume_report>(resume_request),
               caf::result<handover_report>(
                 handover_request)>::extend_with<trigger_actor>;

/// Spawns an actor that serves one request for a FLEET. `stop` cancels it.
fleet_call_actor spawn_fleet_call(caf::actor_system& sys, backend_actor store,
                                  duration timeout, std::stop_token stop);

} // namespace leasehold::fleet

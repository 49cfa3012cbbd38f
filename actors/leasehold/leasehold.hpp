// SPDX-License-Identifier: Apache-2.0
//
// The main header of the actor interface. A whole program:
//
//   lease_system sys;
//   auto lease = open_lease(sys, "sqlite:leases.db", {.holder_id = "node-a"});
//   return pool_main(sys, lease, {"eu", "us"}, worker_from(my_worker));
//
// Programs without actors include blocking.hpp or lock.hpp instead.
#pragma once

#include "leasehold/entities.hpp"
#include "leasehold/event_stream.hpp"
#include "leasehold/fleet_actor.hpp"
#include "leasehold/leader.hpp"
#include "leasehold/lease_service.hpp"
#include "leasehold/lease_system.hpp"
#include "leasehold/log_events.hpp"
#include "leasehold/open_lease.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/pool_main.hpp"
#include "leasehold/run_history.hpp"
#include "leasehold/runner.hpp"
#include "leasehold/vacuum.hpp"
#include "leasehold/worker.hpp"
#include "leasehold/worker/child.hpp"

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/random.hpp"

namespace leasehold::internal {

/// A contender acquires one place of a semaphore (one of the leases that it
/// consists of) for a LEASE, and then ends. It serves a single acquire_request
/// whose `places` is not 0.
using contender_actor
  = typed_actor<caf::result<grant>(acquire_request),
                caf::result<void>(cancel_acquire),
                // `freed` comes from the LEASE, and `wake` from the contender
                // itself.
                caf::result<void>(freed), caf::result<void>(wake)>;

contender_actor spawn_contender(caf::actor_system& sys,
                                const lease_actor& lease,
                                random_source_ptr random);

} // namespace leasehold::internal

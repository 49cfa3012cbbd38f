// SPDX-License-Identifier: Apache-2.0
//
// Stores the final state of a run and then releases its lease. Nothing renews
// the lease between the two, so the release must not wait for the scheduler.
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/protocol/private_messages.hpp"

namespace leasehold::internal {

/// Answers once. An error is that of the checkpoint; the report is about the
/// release.
using closer_actor = typed_actor<caf::result<run_report>(close_run)>;

closer_actor spawn_closer(caf::actor_system& sys, lease_actor lease,
                          checkpoint_request state, release_request release);

/// As `code_of`, for a request that has a deadline.
ec cleanup_code(const caf::error& err);

} // namespace leasehold::internal

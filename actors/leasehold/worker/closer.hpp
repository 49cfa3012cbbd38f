// SPDX-License-Identifier: Apache-2.0
//
// Stores the final state of a run and then releases its lease, for a SLOT and
// for the HOST of an entity. Nothing renews the lease between the two, so the
// release must not wait for the scheduler.
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/protocol/run_end.hpp"

#include <functional>

namespace leasehold::internal {

/// Gets the result, the recorded exit and the text of the last error; and why
/// the state was not stored. It runs on any thread.
using on_closed = std::function<void(run_report, const caf::error& of_state)>;

/// Carries out `plan`, which must have a release, whether or not the caller
/// lives that long. `release.repeats` must be set, and serves both calls.
void close_run(const lease_actor& lease, const run_plan& plan,
               std::optional<std::string> state, release_request release,
               on_closed then);

} // namespace leasehold::internal

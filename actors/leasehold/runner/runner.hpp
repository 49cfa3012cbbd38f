// SPDX-License-Identifier: Apache-2.0
//
// What RUNNER, LEADER and the blocking calls share about single runs.
#pragma once

#include "leasehold/leader.hpp"
#include "leasehold/slot/slot.hpp"

namespace leasehold::internal {

using runner_impl
  = typed_actor<caf::result<run_result>(run_work), caf::result<void>(stop_runs),
                // From LEADER: like run_work, with a full report.
                caf::result<run_report>(run_once),
                // From SLOTs, and to itself.
                caf::result<void>(slot_asks), caf::result<void>(wake)>;

runner_impl spawn_runner_impl(caf::actor_system& sys, slot_options options);

/// Answers a run_work or elect request.
void deliver(caf::typed_response_promise<run_result>& promise, run_report got);

/// How long a LEADER waits before it answers with `got`.
duration pause_before(const run_report& got, const leader_options& options,
                      double fraction);

} // namespace leasehold::internal

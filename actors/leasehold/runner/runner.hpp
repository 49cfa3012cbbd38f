// SPDX-License-Identifier: Apache-2.0
//
// The parts that RUNNER, LEADER and the blocking calls share.
#pragma once

#include "leasehold/leader.hpp"
#include "leasehold/slot/foreign_work.hpp"
#include "leasehold/spec/resolve.hpp"

namespace leasehold::internal {

using runner_impl
  = actor_with<caf::result<run_result>(run_work), caf::result<void>(stop_runs),
               // From callers that have resolved their options themselves.
               caf::result<run_result>(run_once),
               // The requests that the actor serves as a LEADER.
               caf::result<run_result>(elect), caf::result<void>(resign),
               // `slot_asks` and a batch of reports come from SLOTs, and `wake`
               // from the actor itself.
               caf::result<void>(slot_asks), caf::result<void>(batch_ready),
               caf::result<void>(wake)>;

/// A RUNNER that has this handler is a LEADER. The handler is called when a
/// term as leader, or an attempt to be elected, has ended. It tells the
/// observer, and returns how long to wait before the reply to `elect`.
using term_handler
  = std::function<duration(const run_report&, bool is_stopped)>;

/// The options must be valid. Those about a single run, such as `afresh`, do
/// not apply to a `run_once`, which has its own.
runner_impl spawn_runner_impl(caf::actor_system& sys, runner_options options,
                              event_stream_ptr observer = nullptr,
                              term_handler on_term = nullptr,
                              std::optional<foreign_work> foreign = {});

/// The part of a request that a RUNNER's options give.
run_request request_of(const runner_options& options);

/// Completes that part by a call.
run_request request_of(run_request common, const run_work& call);

/// Whether a term has ended with a release, and its work has not failed.
bool is_relinquished(const run_report& got);

/// The pause before the reply to an election; see leader_options.
duration pause_before(const run_report& got, duration idle, duration backoff,
                      double fraction);

} // namespace leasehold::internal

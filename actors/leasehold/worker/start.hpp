// SPDX-License-Identifier: Apache-2.0
//
// The start and the end of a worker, as its SLOT or HOST sees them.
#pragma once

#include "leasehold/protocol/run_end.hpp"
#include "leasehold/work.hpp"

#include <optional>

namespace leasehold::internal {

/// Runs the factory, makes a loss of the lease fire the stop token, and makes
/// the worker's children end with the worker. After a success, they have
/// `grace` to do so. Returns null and sets `result` if the factory fails.
caf::actor start_work(const worker_factory& make, caf::actor_system& sys,
                      assignment job, duration grace,
                      std::optional<work_result>& result);

/// Call it when all actors of a run have ended. On entry, `result` is the
/// worker's report if it gave one; on return, it is the result that counts.
/// Returns the facts for `verdict_on`. `worker` is null if the factory has
/// failed.
run_facts end_work(work_control& control, const caf::actor& worker,
                   const caf::error& exit_reason,
                   std::optional<work_result>& result);

/// Appends to a `text` for the history how children of the worker have failed.
void add_child_failures(work_control& control, std::string& text);

/// Logs that a result is ignored because its sender is not the worker.
void log_stray_result(std::string_view subject, const work_result& result);

/// Derives the result of a worker that sent none from its exit reason.
work_result result_of_exit(const caf::error& reason, bool may_have_thrown);

} // namespace leasehold::internal

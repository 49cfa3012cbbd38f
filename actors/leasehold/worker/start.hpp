// SPDX-License-Identifier: Apache-2.0
//
// The start and the end of a worker, as its SLOT or HOST sees them.
#pragma once

#include "leasehold/protocol/run_end.hpp"
#include "leasehold/work.hpp"

#include <optional>

namespace leasehold::internal {

/// Runs the factory, makes a loss of the lease fire the stop token, and lets
/// the worker's children end with it: after a success, within `grace`. Returns
/// null and sets `result` if the factory fails.
caf::actor start_work(const worker_factory& make, caf::actor_system& sys,
                      assignment job, duration grace,
                      std::optional<work_result>& result);

/// For work whose actors have all ended. Makes `result`, which is the worker's
/// report if it gave one, the result that counts, and returns the facts of the
/// work. `worker` is null if the factory has failed.
run_facts end_work(work_control& control, const caf::actor& worker,
                   const caf::error& exit_reason,
                   std::optional<work_result>& result);

/// Names a result that has come from another actor than the worker.
void log_stray_result(std::string_view subject, const work_result& result);

/// How a worker that sent no result ended, by its exit reason.
work_result result_of_exit(const caf::error& reason, bool may_have_thrown);

} // namespace leasehold::internal

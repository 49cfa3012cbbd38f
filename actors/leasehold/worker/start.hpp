// SPDX-License-Identifier: Apache-2.0
//
// The start and the end of a worker, as its SLOT or HOST sees them.
#pragma once

#include "leasehold/work.hpp"

#include <optional>

namespace leasehold::internal {

/// Runs the factory, makes a loss of the lease fire the stop token, and lets
/// the worker's children end with it. Returns null and sets `result` if the
/// factory fails.
caf::actor start_work(const worker_factory& make, caf::actor_system& sys,
                      assignment job, std::optional<work_result>& result);

/// Names a result that has come from another actor than the worker.
void log_stray_result(std::string_view subject, const work_result& result);

/// How a worker that sent no result ended, by its exit reason.
work_result result_of_exit(const caf::error& reason);

} // namespace leasehold::internal

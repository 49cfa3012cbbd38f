// SPDX-License-Identifier: Apache-2.0
//
// The worker of the unit NAME/, which stands for a batch. It does no work, but
// keeps the record of the batch up to date for as long as the lines run.
#pragma once

#include "leasehold/work.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>

namespace leasehold::app {

/// Tells the lines of a batch from others, whatever their order. Checkpoints
/// store it, so it must never change.
std::uint64_t digest_of_lines(std::span<const std::string> work_ids);

/// Whether this is the checkpoint of a batch whose lines have this digest.
bool has_lines(const std::optional<std::string>& state, std::uint64_t digest);

/// Its checkpoint is {"lines":"DIGEST","done":2,"total":100}, to which later
/// versions may add fields. It ends at a stop or a loss, or by `end_batch`.
caf::actor spawn_batch_worker(caf::actor_system& sys, assignment job,
                              std::uint64_t digest);

/// Has the worker store this progress soon.
void note_batch_progress(const caf::actor& worker, run_progress progress);

void end_batch(const caf::actor& worker, work_result result);

} // namespace leasehold::app

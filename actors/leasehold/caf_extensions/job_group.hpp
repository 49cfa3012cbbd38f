// SPDX-License-Identifier: Apache-2.0
//
// Schedules many actors at the cost of one (ADR 74).
#pragma once

#include "leasehold/compat/version.hpp"

#include <vector>

namespace leasehold::internal {

/// Gives `job` to the scheduler of `sys`, and takes over one reference to it.
void schedule_job(caf::actor_system& sys, caf::resumable* job);

/// Gives `jobs` to the scheduler of `sys` as one job, and takes over one
/// reference to each. Scheduled singly, each job would wake a thread, which
/// costs more than most handlers take.
///
/// A job that blocks delays no other job of the group: before a thread starts a
/// job, it offers the rest of the group to the scheduler's other threads.
void schedule_together(caf::actor_system& sys,
                       std::vector<caf::resumable*> jobs);

} // namespace leasehold::internal

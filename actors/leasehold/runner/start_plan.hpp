// SPDX-License-Identifier: Apache-2.0
//
// A pure function that decides from a unit's history how a RUNNER's run starts.
#pragma once

#include "leasehold/fleet/wishes.hpp"
#include "leasehold/messages.hpp"

#include <string>

namespace leasehold::internal {

struct start_plan {
  slot_start start;
  /// Why the work must not start, if it must not.
  fleet::veto refusal{};
  /// See run_policy::on_old_state; empty if there is nothing to tell.
  std::string warning{};
};

/// Decides from a unit's history whether a single run starts, and with which
/// state. The run ignores the unit's failure count and due times, but copies
/// them into its note. `got` is the answer to `past_query`, read under the
/// lease.
start_plan plan_start(const run_work& call, const slot_asks& grant, bool afresh,
                      const backend::listing& got);

} // namespace leasehold::internal

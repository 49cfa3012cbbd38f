// SPDX-License-Identifier: Apache-2.0
//
// A pure function that decides from a unit's history how a RUNNER's run starts.
#pragma once

#include "leasehold/fleet/wishes.hpp"
#include "leasehold/protocol/run_terms.hpp"
#include "leasehold/runner.hpp"

#include <string>

namespace leasehold::internal {

struct start_plan {
  slot_start start;
  /// Why the work must not start, if it must not.
  fleet::veto refusal{};
  /// A warning that the run discards an unfinished checkpoint, for
  /// run_policy::on_old_state; otherwise empty.
  std::string warning{};
};

/// Decides from a unit's history whether a RUNNER's run starts, and with which
/// state. The unit's failure count and schedule do not hold the run back, but
/// are copied into its history entry. `got` is the unit's record with its
/// history, read under the lease, and `own_us` this machine's time by then.
start_plan plan_start(const run_work& call, const slot_asks& grant,
                      const run_terms& terms, const run_policy& policy,
                      const backend::listing& got, std::int64_t own_us);

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// Decides whether a run outside of a pool is due. `plan_run` does that for a
// pool.
#pragma once

#include "leasehold/unit/begin_run.hpp"

namespace leasehold::internal {

/// The part of the decision that the store makes, with the acquire.
backend::due_rule due_rule_of(const run_spec& spec);

/// What a RUNNER has read under the lease of a unit.
struct single_run_facts {
  std::string_view work_id;
  /// The unit's record with its history.
  const backend::listing& got;
  /// The digest of the checkpoint, if it is known.
  std::optional<std::uint32_t> state;
  /// This machine's time when the record had been read.
  store_time own_time;
};

/// The rest of the decision. It fails with not_due if the run's time is done.
/// The unit's failures and its schedule do not hold the run back, but are
/// copied into its note.
fallible<planned_run> plan_single_run(const run_spec& spec,
                                      const single_run_facts& facts);

} // namespace leasehold::internal

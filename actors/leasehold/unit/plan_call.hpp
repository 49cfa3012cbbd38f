// SPDX-License-Identifier: Apache-2.0
//
// What `plan_run` needs for a run outside of a pool.
#pragma once

#include "leasehold/unit/next_run.hpp"

namespace leasehold::internal {

/// The part of the decision that the store makes, with the acquire.
backend::due_rule due_rule_of(const run_spec& spec);

/// The facts of a unit whose `record` was listed with its history at `now`, and
/// at `own_time` by this machine's clock. The record must outlive them, and has
/// only its work ID if the store has none. `state` is the digest of the
/// checkpoint, if that is known.
unit_facts facts_of_call(const run_spec& spec, const backend::row& record,
                         std::optional<std::uint32_t> state, store_time now,
                         store_time own_time);

} // namespace leasehold::internal

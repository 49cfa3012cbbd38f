// SPDX-License-Identifier: Apache-2.0
//
// How far a unit has come on its schedule, for the pools that run after its
// own.
#pragma once

#include "leasehold/unit/next_run.hpp"

namespace leasehold::internal {

struct attainment {
  /// The latest due time that has succeeded, or that the unit need not run for.
  std::optional<store_time> reached = {};
  bool has_succeeded = false;
  /// The unit has given up or skipped a time, which only an operator makes up.
  bool has_missed = false;

  /// Only with `missed: all`: the unit has owed the times after `start`, and
  /// has succeeded for those in `done`.
  store_time start = {};
  time_set done = {};

  /// Whether the unit has gone on from the time `due` without a success.
  bool lacks(store_time due) const {
    return due > start && !done.all.empty() && due < done.all.back().last()
           && !done.contains(due);
  }
};

/// `plan` is what `plan_run` has made of `facts`.
attainment attainment_of(const fleet::options& pool, const unit_facts& facts,
                         const next_run& plan);

} // namespace leasehold::internal

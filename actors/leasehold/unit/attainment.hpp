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
  /// See unit_ledger::calendar.
  std::string calendar = {};

  /// Whether the unit has gone on from the time `due` without a success.
  bool lacks(store_time due) const {
    return due > start && !done.all.empty()
           && (due < done.all.back().last() || due <= reached)
           && !done.contains(due);
  }

  /// Whether a success under an earlier schedule stands for the time `due` of
  /// `times`. With `needs_zone`, the zone of that schedule must be known.
  bool has_stand_in(const fleet::schedule& times, store_time due,
                    bool needs_zone) const;
};

/// `plan` is what `plan_run` has made of `facts`.
attainment attainment_of(const fleet::options& pool, const unit_facts& facts,
                         const next_run& plan);

} // namespace leasehold::internal

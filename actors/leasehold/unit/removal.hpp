// SPDX-License-Identifier: Apache-2.0
//
// The removal of a unit from its pool's list is recorded as a mark in its
// history, which is an entry without a run (ADR 90).
#pragma once

#include "leasehold/unit/history_entry.hpp"

#include <optional>
#include <span>

namespace leasehold::internal {

/// What a unit's history says about whether the unit still belongs to a pool.
struct list_status {
  /// A pool has run the unit, or has put it on its schedule.
  bool is_of_pool = false;
  /// The unit's removal is recorded, and no pool has had the unit since.
  bool is_removed = false;
  /// The unit has run outside of any pool since its removal.
  bool has_later_run = false;
  /// These three fields come from the newest history entry that a pool wrote or
  /// that records a removal. `list` is a digest of that pool's list of units;
  /// it is 0 if an earlier version wrote the entry.
  std::string pool = {};
  std::string holder_id = {};
  std::uint32_t list = 0;
};

/// Evaluates a unit's history entries, given newest first as by `history_of`.
list_status list_status_of(std::span<const history_entry> entries);

list_status list_status_of(const backend::row& record, store_time now);

/// Whether a history entry must be added so that the unit counts as removed
/// from its pool, or as not removed, as `is_removed` says. Always false for a
/// retired unit, and for one without a history.
bool list_status_needs_update(const backend::row& record, store_time now,
                              bool is_removed);

/// The operation that acquires a listed record, in order to add an entry to its
/// history or to delete it.
backend::operation acquire_listed(const backend::row& record,
                                  const std::string& holder_id, duration ttl);

/// Whether the grant of `acquire_listed` has found the record unchanged since
/// it was listed.
bool is_unchanged(const backend::row& record, const backend::outcome& grant);

/// Ends a grant of `acquire_listed`, so that the next holder finds the same
/// exit mode and state as before. Adds `mark` to the history if there is one.
backend::operation end_grant(const backend::row& record,
                             const std::string& holder_id,
                             const backend::outcome& grant,
                             std::optional<run_note> mark);

} // namespace leasehold::internal

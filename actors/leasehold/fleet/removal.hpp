// SPDX-License-Identifier: Apache-2.0
//
// That a unit was taken off its list is a mark in its history (ADR 90).
#pragma once

#include "leasehold/fleet/view.hpp"
#include "leasehold/run_history.hpp"

#include <optional>
#include <span>

namespace leasehold::fleet {

/// What the history of a unit says about the list that it is on.
struct list_standing {
  /// A pool has run it, or has put it on its schedule.
  bool is_of_pool = false;
  /// Its removal is recorded, and no pool has had it since.
  bool is_removed = false;
  /// It has run outside of pools since then.
  bool has_later_run = false;
  /// Of the newest line that a pool wrote. `list` is 0 for earlier versions.
  std::string pool = {};
  std::string holder_id = {};
  std::uint32_t list = 0;
};

/// `lines` are as `lines_of` returns them.
list_standing list_standing_of(std::span<const run_record> lines);

/// Whether a member of an earlier version may list units of this pool that no
/// roster names. It would not take their marks back.
bool has_earlier_lister(std::span<const member> members, std::string_view pool);

/// Whether the record lacks a mark that would say `is_removed`, and can get it.
bool lacks_list_mark(const backend::row& record, std::int64_t now_us,
                     bool is_removed);

/// Acquires a record that was listed, for a mark or to delete it.
backend::operation acquire_listed(const backend::row& record,
                                  const std::string& holder_id, duration ttl);

/// Whether that grant has found the record as it was listed.
bool is_unchanged(const backend::row& record, const backend::outcome& grant);

/// Ends such a grant, so that the next holder finds the same exit and state.
/// Writes `mark` if there is one.
backend::operation end_grant(const backend::row& record,
                             const std::string& holder_id,
                             const backend::outcome& grant,
                             std::optional<run_note> mark);

} // namespace leasehold::fleet

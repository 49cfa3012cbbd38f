// SPDX-License-Identifier: Apache-2.0
//
// For which due times a pool is complete. Its members keep that in one record,
// which the pools that run `after` it read.
#pragma once

#include "leasehold/fleet/view.hpp"
#include "leasehold/schedule.hpp"
#include "leasehold/store_time.hpp"

#include <optional>
#include <set>
#include <span>
#include <string>

namespace leasehold::fleet {

struct completion {
  using store_time = internal::store_time;

  /// The due times up to this one are complete, with the exceptions below.
  std::optional<store_time> until = {};
  /// With `missed: all`: the times for which some unit has had no success.
  std::set<store_time> gaps = {};
  /// The gaps up to this time were too many to keep.
  std::optional<store_time> horizon = {};
  /// All units have retired.
  bool is_over = false;

  bool covers(store_time due) const {
    return is_over || (due <= until && due > horizon && !gaps.contains(due));
  }

  /// Raises the horizon until few gaps are left.
  void trim();

  friend bool operator==(const completion&, const completion&) = default;
};

struct pool_record {
  std::string pool = {};
  /// See schedule::text. Empty if the pool has no due times.
  std::string schedule = {};
  completion done = {};

  friend bool operator==(const pool_record&, const pool_record&) = default;
};

/// The record of the pool that another one runs after.
struct followed_pool {
  /// Absent also if this machine cannot read the schedule.
  std::optional<schedule> times = {};
  completion done = {};

  /// The time that must be complete before a follower runs for `due`. Absent if
  /// the whole work must be over.
  std::optional<internal::store_time>
  needed_for(std::optional<internal::store_time> due) const;

  bool allows(std::optional<internal::store_time> due) const {
    auto needed = needed_for(due);
    return needed ? done.covers(*needed) : done.is_over;
  }
};

/// The text for `member::completion`; empty if nothing is complete.
std::string encode(const completion& x);

std::string encode(const pool_record& x);

/// The record of the pool `name` in a listing with states. Times that lie ahead
/// are from a wrong clock, and are left out.
std::optional<pool_record> find_pool_record(const backend::listing& records,
                                            std::string_view name);

/// What is complete for all of these members of one pool. What one member has
/// found also holds for the others with the same units, once they have read
/// their lists.
completion completion_of(std::span<const member* const> members);

/// The record `stored` after the members have `found` this. A due time that was
/// complete stays so.
completion advanced(const completion& stored, const completion& found);

} // namespace leasehold::fleet

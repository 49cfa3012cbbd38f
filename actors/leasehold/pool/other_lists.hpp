// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/snapshot.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::fleet {

/// The members of one pool that have the same list of units.
struct other_list {
  std::string pool = {};
  std::uint64_t digest = 0;
  /// Whether `roster` names all units of the list.
  bool is_whole = false;
  std::string roster = {};
  /// The `member::list` of each of these members, and the work IDs of their
  /// member records.
  std::set<std::uint32_t> lists = {};
  std::set<std::string> records = {};
  /// The latest start, the latest update and the latest expiry among the
  /// records of these members.
  std::int64_t started_us = 0;
  std::int64_t updated_us = 0;
  std::int64_t expires_us = 0;
  /// Set once the members are gone: the last of them has left before its record
  /// lapsed.
  bool has_left_in_order = false;
};

/// Keeps track of the other members' lists of units, where they differ from
/// this member's list.
class other_lists {
public:
  struct news {
    bool has_changed = false;
    /// A member with a different list has recorded removals since the last
    /// poll.
    bool has_removals = false;
    /// The lists that are gone because their members have ended. A list that is
    /// gone because its members have changed their units is not among them.
    std::vector<other_list> gone = {};
  };

  /// Call it after each poll. Returns what has changed since the last call.
  news update(const snapshot& got, const member& self);

  using key = std::pair<std::string, std::uint64_t>;

  const std::map<key, other_list>& all() const {
    return lists_;
  }

private:
  std::map<key, other_list> lists_;
  /// Each member's count `member::removals`, by the token of its record.
  std::map<std::int64_t, std::uint32_t> removals_;
};

} // namespace leasehold::fleet

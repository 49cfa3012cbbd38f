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
  /// The IDs that these members give their list of units (`member::list`), and
  /// the work IDs of their member records.
  std::set<std::uint32_t> lists = {};
  std::set<std::string> records = {};
  /// The latest start, the latest update and the latest expiry among the
  /// records of these members.
  std::int64_t started_us = 0;
  std::int64_t updated_us = 0;
  std::int64_t expires_us = 0;
  /// Whether the last of these members left before its record lapsed, as after
  /// an orderly stop. It is computed only for the lists in `news::gone`.
  bool has_left_in_order = false;
};

/// Keeps track of the other members' lists of units, where they differ from
/// this member's list. It keeps the snapshot and no copy of the lists, because
/// a process may have hundreds of pools.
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

  using lists = std::map<key, other_list>;

  /// Collects the lists of the last poll, or `only` some of them.
  lists collect(const std::set<key>* only = nullptr) const;

private:
  bool is_other(const member& x) const;

  std::shared_ptr<const snapshot> last_ = std::make_shared<snapshot>();
  std::string own_record_;
  key own_key_;
  /// Of the members with the same units, only one publishes the roster (their
  /// work IDs). These rosters are kept while that job passes to another member.
  std::map<key, std::string> kept_rosters_;
};

} // namespace leasehold::fleet

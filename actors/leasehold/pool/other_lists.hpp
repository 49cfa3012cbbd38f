// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/look.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::fleet {

/// The members of one pool that have the same units.
struct other_list {
  std::string pool = {};
  std::uint64_t digest = 0;
  /// Its roster names all of its units.
  bool is_whole = false;
  std::string roster = {};
  /// The `member::list` of each, and the work IDs of their records.
  std::set<std::uint32_t> lists = {};
  std::set<std::string> records = {};
  /// Of the youngest, and of the last that has reported.
  std::int64_t started_us = 0;
  std::int64_t updated_us = 0;
  std::int64_t expires_us = 0;
  /// Once they are gone: the record of the last one did not lapse.
  bool has_left_in_order = false;
};

/// Follows the lists of units that differ from a member's own.
class other_lists {
public:
  struct news {
    bool has_changed = false;
    /// A member has recorded removals.
    bool has_removals = false;
    /// The lists whose members have ended, rather than changed their units.
    std::vector<other_list> gone = {};
  };

  /// After each poll.
  news update(const look& got, const member& self);

  using key = std::pair<std::string, std::uint64_t>;

  const std::map<key, other_list>& all() const {
    return lists_;
  }

private:
  std::map<key, other_list> lists_;
  /// `member::removals`, by the token of the record.
  std::map<std::int64_t, std::uint32_t> removals_;
};

} // namespace leasehold::fleet

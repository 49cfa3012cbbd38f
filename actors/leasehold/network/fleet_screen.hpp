// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/fleet/view.hpp"
#include "leasehold/network/rules.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace leasehold::network {

/// Keeps the members and wishes of a node's group apart from those of other
/// groups, in both directions (ADR 53). A group is a set of work prefixes.
class fleet_screen {
public:
  explicit fleet_screen(const access_rules& rules);

  /// Marks the state of a member as the group's. Returns why that or a wish
  /// must not be stored, or nothing.
  std::string admit(backend::operation& op) const;

  /// For the answer about a member's record, which may have been anybody's.
  static void conceal(backend::outcome& got);

  /// For a notice: leaves only that some member or wish has changed.
  static void conceal(std::string& work_id);

  /// The query that `show` needs for `wanted`; nothing if that selects only
  /// work.
  static std::optional<backend::list_query>
  source_for(const backend::list_query& wanted);

  /// The records that `wanted` selects, as far as the group may see them.
  std::vector<backend::row> show(backend::listing source,
                                 const backend::list_query& wanted);

private:
  /// Members that have the same units: their group, pool and digest. The group
  /// is empty for those that did not come through a node with work prefixes.
  using family = std::tuple<std::string, std::string, std::uint64_t>;

  bool names_only_own_work(const fleet::member& x) const;

  std::string refusal_of_wish(const backend::operation& op) const;

  /// Removes other groups' members, and notes who the group's own are.
  void screen_members(backend::listing& source);

  /// Whether a wish concerns the group. Removes the work of others from it.
  bool screen_wish(backend::row& record) const;

  const access_rules& rules_;
  std::string group_;
  /// As of the last list of members. Pools list them before they report, and
  /// whatever is missing here counts as another group's.
  std::set<family> families_;
  std::set<std::string> holders_;
};

} // namespace leasehold::network

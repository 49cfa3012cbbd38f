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

/// Keeps the fleet's records (members and wishes) of a node's group apart from
/// those of other groups, in reads and in writes (ADR 53). A group is a set of
/// work prefixes.
class fleet_screen {
public:
  explicit fleet_screen(const access_rules& rules);

  /// Checks a write, and adds the group's name to the state of a member's
  /// record. Returns why the member or wish must not be stored, or an empty
  /// string.
  std::string admit(backend::operation& op) const;

  /// Removes the previous holder and state from an outcome for one of the
  /// fleet's records, which may have belonged to another group.
  static void conceal(backend::outcome& got);

  /// Shortens a work ID in a notification, so that it says only that some
  /// member or wish has changed.
  static void conceal(std::string& work_id);

  /// The query whose result `show` needs to answer `wanted`. Returns nothing if
  /// `wanted` selects none of the fleet's records.
  static std::optional<backend::list_query>
  source_for(const backend::list_query& wanted);

  /// The records that `wanted` selects, as far as the group may see them.
  std::vector<backend::row> show(backend::listing source,
                                 const backend::list_query& wanted);

private:
  /// Identifies the members that have the same units, by group, pool name and
  /// digest of the units. The group is empty for members that did not come
  /// through a node with work prefixes.
  using family = std::tuple<std::string, std::string, std::uint64_t>;

  bool names_only_own_work(const fleet::member& x) const;

  std::string refusal_of_wish(const backend::operation& op) const;

  /// Removes other groups' members, and notes who the group's own are.
  void screen_members(backend::listing& source);

  /// Whether a wish concerns the group. Removes the work of others from it.
  bool screen_wish(backend::row& record) const;

  const access_rules& rules_;
  std::string group_;
  /// The group's families and holders, as of the last list of members. Pools
  /// list the members before they write their own record. Anything that is
  /// missing here counts as another group's.
  std::set<family> families_;
  std::set<std::string> holders_;
};

} // namespace leasehold::network

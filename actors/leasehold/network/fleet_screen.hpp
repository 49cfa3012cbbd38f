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

/// Keeps the fleet's records of a node's group apart from those of other
/// groups, in reads and in writes (ADR 53). These records describe pool members
/// and wishes (operators' requests, such as a pause or a trigger). A group is
/// the set of clients whose nodes have the same work prefixes.
class fleet_screen {
public:
  explicit fleet_screen(const access_rules& rules);

  /// Checks a client's checkpoint of a member or a wish, and adds the group's
  /// name to a member's state, and to the work ID of a pool's record. Other
  /// operations pass unchecked.
  internal::fallible<> admit(backend::operation& op) const;

  /// Removes the holder IDs, the previous state and, after a refusal, the token
  /// number from an outcome. The outcome is for one of the fleet's records,
  /// which may have belonged to another group.
  static void conceal(backend::outcome& got);

  /// Shortens a work ID in a notification, so that it says only that some
  /// member or wish has changed.
  static void conceal(std::string& work_id);

  /// The query to send to the store for the client's query `wanted`. Its result
  /// is the `source` of `show`. Returns nothing if `wanted` selects none of the
  /// fleet's records.
  static std::optional<backend::list_query>
  source_for(const backend::list_query& wanted);

  /// Returns the records of the store's listing `source` that the client's
  /// query `wanted` selects, as far as this node's clients may see them.
  std::vector<backend::row> show(backend::listing source,
                                 const backend::list_query& wanted);

private:
  /// A family is a set of members that have the same units. It is identified by
  /// their group, their pool name and the digest of the units. The group is
  /// empty for members that did not come through a node with work prefixes.
  using family = std::tuple<std::string, std::string, std::uint64_t>;

  bool names_only_own_work(const fleet::member& x) const;

  internal::fallible<> check_wish(const backend::operation& op) const;

  /// Updates `families_` and `holders_`, and removes the members of all other
  /// families from `source`. If such a record has this node's holder prefix, it
  /// stays with its state cleared, so that a client can reuse or delete it.
  void screen_members(backend::listing& source);

  /// Leaves one record in `source` for each pool that the clients may see,
  /// under the work ID by which they know it. If the pool also has members that
  /// use the store directly, that is the newer of its two records.
  void screen_pools(backend::listing& source) const;

  /// Returns whether the operator's request in `record` concerns the work or
  /// the holders of this node's clients. Removes the units that they may not
  /// see from that request.
  bool screen_wish(backend::row& record) const;

  const access_rules& rules_;
  std::string group_;
  /// The families that this node's clients may see, and the holder IDs of their
  /// members, as of the last list of members. Pools list the members before
  /// they write their own record. Anything that is missing here counts as
  /// another group's.
  std::set<family> families_;
  std::set<std::string> holders_;
};

} // namespace leasehold::network

// SPDX-License-Identifier: Apache-2.0
//
// What the records of a name say about its line (ADR 61). Each waiter holds a
// lease "NAME#wait-ID". Its token puts it in order, and the end of its holder
// ID says what it wants.
#pragma once

#include "leasehold/backend/catalogue.hpp"

#include <algorithm>
#include <optional>
#include <set>

namespace leasehold::internal {

/// What a waiter wants. With neither `places` nor `reads`, it is a writer.
struct line_claim {
  std::string name;
  std::uint32_t places = 0;
  bool reads = false;
  /// The caller holds the name already, so the others may be waiting for it.
  bool is_nested = false;

  bool is_writer() const {
    return places == 0 && !reads;
  }

  /// Whether it takes the name together with others.
  bool is_joint() const {
    return places > 1 || reads;
  }

  /// It has no turn before fewer than this number of records are ahead.
  std::size_t room() const {
    return std::max(places, 1u);
  }

  friend auto operator<=>(const line_claim&, const line_claim&) = default;
};

/// Selects the waiters, and the beacons and places if the claim needs them.
backend::list_query line_query(const line_claim& claim);

/// The holder ID of a waiter's record.
std::string waiter_holder_id(std::string_view holder_id,
                             const line_claim& claim);

/// What the callers of one process conclude from a list.
struct line_view {
  /// For each caller whose turn it is, the place to try; that is empty unless
  /// it wants a place.
  std::vector<std::optional<std::string>> turns;
  /// The records of the others that the first caller waits behind, and the
  /// holder of the first of them.
  std::set<std::string> ahead;
  std::string first_holder;
  /// How many waiters have a record, and how many come before the first caller.
  std::size_t waiters = 0;
  std::size_t rank = 0;
  /// The greatest token of a place, and the token of the first waiter. One of
  /// them changes when the line moves.
  std::pair<std::int64_t, std::int64_t> front;
  /// The time until a place, or the record of another waiter, expires.
  duration left = max_duration;
  /// The records of waiters that are gone.
  std::vector<token> lapsed;
};

/// `own` has the token of each caller's record, or an empty one for a newcomer.
/// A caller has its turn if all before it want the same, and leave it room.
/// Newcomers take the places that no waiter needs, from the one that `luck`
/// selects. The places in `settled` count as held, and its waiters as gone.
line_view view_of_line(const line_claim& claim, const std::vector<token>& own,
                       const std::set<std::string>& settled,
                       const backend::listing& got, std::uint64_t luck);

/// The places that a list shows as held, also those beyond the claim's number.
std::set<std::string> held_places(const line_claim& claim,
                                  const backend::listing& got);

} // namespace leasehold::internal

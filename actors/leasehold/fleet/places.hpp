// SPDX-License-Identifier: Apache-2.0
//
// A semaphore as records of the store (ADR 61). Its places are the leases
// "NAME#1" to "NAME#N". Each waiter holds a lease "NAME#wait-ID", and their
// tokens put them in order.
#pragma once

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/view.hpp"

#include <set>

namespace leasehold::fleet {

/// Why `name` or `places` is invalid for a semaphore; empty if both are valid.
std::string semaphore_problem(const std::string& name, std::uint32_t places);

/// The semaphores that the members use, with their numbers of places.
semaphore_sizes semaphores_of(const view& all);

/// Whether a work ID is that of a place of a semaphore which some pool uses.
bool is_place_of_pool(const view& all, std::string_view work_id);

/// What the callers of one process conclude from the records of a semaphore.
struct place_choice {
  /// For each caller, the place to try; empty if all are taken, or promised to
  /// earlier waiters.
  std::vector<std::string> places;
  /// How many waiters have a record, and how many are ahead of the first
  /// caller.
  std::size_t waiters = 0;
  std::size_t ahead = 0;
  /// The greatest token of a place.
  std::int64_t newest = 0;
  /// The time until the first place, or record of another waiter, expires.
  duration left = internal::max_duration;
  /// The records of waiters that are gone.
  std::vector<token> lapsed;
};

/// `own` has the token of each caller's waiter record, or an empty one for a
/// newcomer. Newcomers take the places that no waiter needs, from the one that
/// `luck` selects. The places in `settled` count as taken, and the waiter
/// records in it as gone.
place_choice choose_places(const std::string& name, std::uint32_t places,
                           const std::vector<token>& own,
                           const std::set<std::string>& settled,
                           const backend::listing& records, std::uint64_t luck);

/// The warning for a user of a semaphore that finds a plain lease of the same
/// name `held`, or for a user of a plain lock that finds such a place held.
std::string describe_other_form(const backend::row& held);

} // namespace leasehold::fleet

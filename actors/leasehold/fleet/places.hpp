// SPDX-License-Identifier: Apache-2.0
//
// A semaphore as records of the store (ADR 61). Its places are the leases
// "NAME#1" to "NAME#N". Each waiter holds a lease "NAME#wait-ID", and their
// tokens put them in order.
#pragma once

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/view.hpp"

namespace leasehold::fleet {

/// Why `name` or `places` is invalid for a semaphore; empty if both are valid.
std::string semaphore_problem(const std::string& name, std::uint32_t places);

/// The semaphores that the members use, with their numbers of places. Members
/// of earlier versions do not publish that number, and count as `assumed`.
semaphore_sizes semaphores_of(const view& all,
                              std::uint32_t assumed = UINT32_MAX);

/// Whether a work ID is that of a place of a semaphore which some pool uses.
bool is_place_of_pool(const view& all, std::string_view work_id);

/// What one contender for a place concludes from the records of a semaphore.
struct place_choice {
  /// The place to try; empty if all are taken, or promised to earlier waiters.
  std::string place;
  /// How many waiters are ahead of this contender.
  std::size_t ahead = 0;
  /// The time until the first lease of a place or of another waiter expires.
  duration left = max_duration;
  /// The records of waiters that are gone.
  std::vector<token> lapsed;
};

/// `own` is the token of the contender's waiter record; empty if it does not
/// wait yet.
place_choice choose_place(const std::string& name, std::uint32_t places,
                          const token& own, const backend::listing& records);

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
//
// A semaphore as records of the store (ADR 61). Its places are the leases
// "NAME#1" to "NAME#N". Each waiter holds a lease "NAME#wait-ID", and their
// tokens put them in order.
#pragma once

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/view.hpp"

namespace leasehold::fleet {

/// Why there can be no such semaphore; empty if there can.
std::string semaphore_problem(const std::string& name, std::uint32_t places);

/// The semaphores of the members. Earlier versions do not say how many places
/// theirs have, and count as `assumed`.
semaphore_sizes semaphores_of(const view& all,
                              std::uint32_t assumed = UINT32_MAX);

/// Whether a lease is a place that a member takes for its units.
bool is_place_of_pool(const view& all, std::string_view work_id);

/// What one contender makes of the records of a semaphore.
struct place_choice {
  /// The place to try; empty if all are taken, or promised to earlier waiters.
  std::string place;
  /// How many waiters are before it.
  std::size_t ahead = 0;
  /// Until the first of the leases before it expires.
  duration left = max_duration;
  /// The records of waiters that are gone.
  std::vector<token> lapsed;
};

/// `own` is empty for a contender that does not wait yet.
place_choice choose_place(const std::string& name, std::uint32_t places,
                          const token& own, const backend::listing& records);

} // namespace leasehold::fleet

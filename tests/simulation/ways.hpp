// SPDX-License-Identifier: Apache-2.0
//
// The "ways" in which a simulated process holds a lease: pool, runner, lock,
// entity and so on. Each uses its API as the guides say.
#pragma once

#include "simulation/users.hpp"

#include <span>
#include <string_view>

namespace leasehold::proof {

/// How far a process has come with its lease.
enum class moment : std::uint8_t { waiting, start, work, checkpoint, end };

struct way;

/// The progress of all processes with one way of holding a lease, during one
/// simulated day.
struct logbook {
  const way* how = nullptr;
  /// The phase that each process is in, by the index of its machine.
  std::map<std::size_t, moment> moments{};
  /// The last step that must not be repeated, because the store has confirmed
  /// it or a worker has passed it to `finish`.
  std::int64_t safe_step = 0;
  bool is_finished = false;
  /// Requests: how many were sent, which were handled, and how many are open.
  std::int64_t sent = 0;
  std::set<std::int64_t> handled{};
  int open = 0;
  ticks slowest_answer = 0;
};

/// What the actors that use leases in one process share. It outlives them.
struct household {
  site& at;
  std::size_t place = 0;
  std::string holder_id;
  bool stops_by_exit = false;
  /// How many of those actors have not stopped. The last one to stop ends the
  /// process's lease actor.
  std::size_t users = 0;
};

enum class way_kind : std::uint8_t {
  /// No run may begin after the one that has finished the work.
  once,
  /// Each process gets the lease, even if nothing is left to do.
  in_turn,
  /// The holder answers requests, and keeps its lease when all is done.
  server,
};

struct way {
  /// The name of this way, and also of its unit, election, lock, semaphore or
  /// entity type.
  std::string_view name;
  way_kind kind;
  /// Spawns the actor that uses this way. It ends after the message "stop".
  caf::actor (*spawn)(caf::actor_system&, household&, logbook&,
                      const lease_actor&);
  /// The work ID that an operator gives to `leasehold handover`.
  std::string unit;
  /// Another holder has these leases at first, and soon releases the first of
  /// them.
  std::vector<std::string> occupied;
};

std::span<const way> all_ways();

/// How far the store's clock must be set forward for scheduled work to be due
/// 20 s into the day.
inline constexpr ticks clock_lead = 40 * second;

/// Whether a record guards no work: that of a member, an operator's request, a
/// waiter or a list of active entities.
bool is_bookkeeping(std::string_view work_id);

/// Returns the records of the leases that belong to `how` and are held now,
/// except those for which `is_bookkeeping` is true.
std::vector<backend::row> held_leases(environment& outside, const way& how);

} // namespace leasehold::proof

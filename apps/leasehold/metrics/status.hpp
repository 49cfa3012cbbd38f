// SPDX-License-Identifier: Apache-2.0
//
// What a process knows of itself at one moment: metrics, status page and
// health checks are made of it. Holds neither state bytes nor credentials.
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/error.hpp"
#include "leasehold/exit_mode.hpp"
#include "leasehold/fleet/view.hpp"
#include "leasehold/metrics/session_board.hpp"
#include "leasehold/store/certificates.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

using steady_time = std::chrono::steady_clock::time_point;

/// Since the Unix epoch. Only for display.
inline duration wall_time() {
  return std::chrono::duration_cast<duration>(
    std::chrono::system_clock::now().time_since_epoch());
}

/// The phase of a unit on pages and in metrics, as derived from events. Its
/// names are part of the JSON; slot/unit_state.hpp has the actors' own phases.
enum class shown_phase : std::uint8_t {
  /// Waits for its turn, or for an answer of the store.
  acquiring,
  /// Held by somebody else.
  elsewhere,
  /// Pausing after success.
  idle,
  running,
  /// Pausing after a failure.
  backoff,
  /// The lease is lost; the work is being ended.
  stopping,
  retired,
  dead,
  /// Kept without running, after too many failures.
  quarantined,
  /// Not started, because an operator has paused it.
  paused,
};

inline constexpr std::array<std::string_view, 10> unit_phase_names{
  "acquiring", "elsewhere", "idle", "running",     "backoff",
  "stopping",  "retired",   "dead", "quarantined", "paused"};

inline std::string_view name_of(shown_phase x) {
  return unit_phase_names.at(static_cast<std::size_t>(x));
}

/// One unit of work of a pool.
struct unit_status {
  std::string work_id;
  shown_phase phase = shown_phase::acquiring;
  /// Of the lease that this process holds; 0 if it holds none.
  std::int64_t number = 0;
  /// Of the lease that this process holds.
  steady_time window_end;
  /// Since when it is in its phase.
  steady_time since;
  /// The last checkpoint of this run.
  std::optional<steady_time> stored_at;
  /// Of the last checkpoint that is known, whoever stored it.
  std::optional<std::uint64_t> state_bytes;
  /// How the predecessor ended and who it was, at the last grant.
  exit_mode prior_exit = exit_mode::none;
  std::string prior_holder;
  /// Of the last failure, for people.
  std::string problem;
  std::uint64_t failures_in_a_row = 0;
  /// When the next attempt is made, in backoff.
  steady_time again_at;
};

struct pool_status {
  std::string name;
  std::uint32_t max_held = 0;
  duration ttl{0};
  /// By work ID.
  std::vector<unit_status> units;
  /// How many processes share the units, and how many of these are ours.
  std::uint32_t members = 0;
  std::uint32_t share = 0;
  /// How many runs were stopped for a handover, and for a pause.
  std::uint64_t handovers = 0;
  std::uint64_t pauses = 0;
  /// The next time of its schedule; 0 if it has none.
  std::int64_t next_due_us = 0;
};

/// An election that this process takes part in.
struct election_status {
  std::string name;
  /// Of the lease under which this process leads; 0 if it does not.
  std::int64_t number = 0;
  /// Somebody else leads, as far as we know.
  bool led_elsewhere = false;
  /// Since when it leads, or does not.
  steady_time since;
  /// How the predecessor ended and who it was, at the last election.
  exit_mode prior_exit = exit_mode::none;
  std::string prior_holder;
  /// How often this process became leader, and how its terms ended. What is
  /// neither lost nor relinquished had work that failed or was stopped.
  std::uint64_t elected = 0;
  std::uint64_t lost = 0;
  std::uint64_t relinquished = 0;
  /// The work is done for good: there will be no other leader.
  bool over = false;
  bool paused = false;
};

/// How many units of a pool are in which phase.
struct pool_counts {
  std::array<std::size_t, unit_phase_names.size()> phases{};
  /// By this process.
  std::size_t held = 0;

  std::size_t in(shown_phase x) const {
    return phases.at(static_cast<std::size_t>(x));
  }
};

inline pool_counts count(const pool_status& pool) {
  pool_counts result;
  for (auto& unit : pool.units) {
    ++result.phases.at(static_cast<std::size_t>(unit.phase));
    if (unit.number != 0)
      ++result.held;
  }
  return result;
}

/// What the last look at the store told.
struct store_status {
  /// It was looked at.
  bool known = false;
  ec code = ec::none;
  ec also = ec::none;
  /// For people.
  std::string detail;
  duration took{0};
  /// The store's clock minus ours; counts only after a look that went well.
  duration clock_offset{0};
  steady_time at;
};

struct process_status {
  std::string version;
  std::string holder_id;
  /// Its URL without credentials.
  std::string store_name;
  int pid = 0;
  std::int64_t started_us = 0;
  steady_time started;
  steady_time now;
  bool draining = false;
  bool last_reload_good = true;
  std::int64_t last_good_reload_us = 0;
  /// Leases are being refused or not answered right now.
  bool outage = false;
  store_status store;
  std::vector<certificate_status> certificates;
  /// Both are 0 unless the store has a quota.
  std::uint64_t store_used_bytes = 0;
  std::uint64_t store_quota_bytes = 0;
  session_board::counts sessions{};
  std::vector<pool_status> pools;
  std::vector<election_status> elections;
  /// Oldest first.
  std::vector<std::string> events;
  /// As last read.
  fleet::view view;
};

/// Marks the units and elections that a pause keeps from starting.
void mark_paused(process_status& x);

/// One thing that must be well for a process to be ready.
struct health_check {
  std::string_view name;
  bool good = false;
  /// For people.
  std::string detail;
};

/// Whether the process can do its work. Asks nobody.
std::vector<health_check> check_health(const process_status& x);

bool is_ready(const std::vector<health_check>& checks);

} // namespace leasehold::app

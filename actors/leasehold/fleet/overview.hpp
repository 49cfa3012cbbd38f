// SPDX-License-Identifier: Apache-2.0
//
// How each unit of a fleet is doing, judged from the records of its store.
// Times are as in view.hpp, and all text must be escaped before it is shown.
#pragma once

#include "leasehold/fleet/view.hpp"
#include "leasehold/run_history.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold::fleet {

/// How a unit is doing. The conditions that need attention most come first.
enum class unit_condition : std::uint8_t {
  /// The unit has failed too often, and waits for an operator.
  quarantined,
  /// A pool has given the unit up, and no run has succeeded since.
  failed,
  /// The unit's last run failed.
  failing,
  /// The unit should be running, and nobody holds its lease.
  uncovered,
  /// Periodic work that is overdue.
  late,
  /// An operator's pause keeps the unit from starting.
  paused,
  running,
  /// The unit is not due, or nobody expects it to run.
  idle,
  retired,
};

inline constexpr std::size_t unit_condition_count = 9;

std::string to_string(unit_condition x);

/// What the holder of a shard of entities reported last; 0 without a holder.
struct shard_load {
  std::uint64_t active_entities = 0;
  double requests_per_second = 0;
};

struct unit_report {
  std::string work_id{};

  /// The unit's row, without its state and history. Absent if the unit has
  /// never run.
  std::optional<backend::row> record{};

  /// The unit's last runs, newest first.
  std::vector<run_record> runs{};

  /// The name of the unit's pool; empty unless a pool with a name runs it.
  std::string pool{};

  unit_condition condition = unit_condition::idle;

  /// When the unit is, or was, to run next; 0 if that is not known.
  std::int64_t due_us = 0;

  /// The unit or its stop is overdue, even if `condition` names a more urgent
  /// problem.
  bool is_late = false;

  std::optional<run_progress> progress{};

  /// Set only for a shard whose record was listed with its state.
  std::optional<shard_load> shard{};
  unit_standing standing{};
  /// When the unit's backoff ends; 0 if none is known.
  std::int64_t retry_us = 0;
  /// The unit's record has times in the future: the store's clock was ahead, or
  /// is behind.
  bool is_misdated = false;
  /// Due times were skipped, and no run has succeeded since.
  bool has_skipped = false;
  /// The unit is due, and the semaphore of its pool decides when it runs.
  bool awaits_place = false;
  /// The unit was taken off its pool's list, and is idle.
  bool is_removed = false;
  /// The unit's pool is running without it, and no removal is recorded.
  bool is_unlisted = false;
  /// Only locks have used this record, so no further run is expected.
  bool is_lock = false;

  /// Who holds the lease now, for a run or as a lock; empty if nobody does.
  std::string holder_id{};
  /// All readers of a shared lock, if the caller has looked them up.
  std::vector<std::string> readers{};

  /// Nonzero if the unit is late because its present run has lasted far longer
  /// than any whole run in its history: the length of the longest of those.
  duration longest_run{0};
  /// Calls with `every` keep running for a failed time, and later ones wait.
  bool holds_back_times = false;
  /// The due times, oldest first, whose checkpoints were discarded after a stop
  /// or a crash, so that no failure has told anybody of them.
  std::vector<std::int64_t> dropped_us{};
  /// The record's list of the due times that are done cannot be read.
  bool has_damaged_times = false;

  /// Whether the unit needs an operator, whatever its condition.
  bool has_warning() const {
    return !dropped_us.empty() || has_damaged_times;
  }

  /// Whether the unit's run was asked to stop, and goes on beyond its grace
  /// period.
  bool is_stuck() const {
    return !runs.empty() && runs.front().ending == run_ending::running
           && runs.front().note.is_stuck;
  }

  /// The newest run that went wrong; null if none is known.
  const run_record* last_failure() const;

  /// When the last success ended; 0 if none is known.
  std::int64_t success_us() const;
};

/// What is wrong with a type of entities, or with a singleton.
struct type_health {
  std::string type{};

  /// Overdue alarms, and those among them whose handler keeps failing. Each
  /// kind is counted up to `most_counted`.
  std::uint32_t overdue = 0;
  std::uint32_t failing = 0;

  /// The ID of one such entity, and when its alarm was due.
  std::string example_id{};
  std::int64_t example_due_us = 0;

  /// How many shards are held but fail requests, and why one of them does.
  std::uint32_t troubled = 0;
  std::string trouble{};

  /// The last error of the alarm of `example_id`, if that is known.
  std::string example_error{};

  static constexpr std::uint32_t most_counted = 1000;
};

using condition_counts
  = std::map<std::string, std::array<std::size_t, unit_condition_count>>;

/// A whole fleet at one moment.
struct overview {
  view fleet{};

  /// The units, sorted by work ID.
  std::vector<unit_report> units{};

  /// False if the store had more records than were read.
  bool is_complete = true;

  /// The health of entity types and singletons. `to_overview` leaves it empty.
  std::vector<type_health> types{};

  /// See unit_reporter::problems.
  std::vector<member_problem> problems{};

  /// How many units in each condition `units` leaves out, by pool.
  /// `to_overview` leaves it empty.
  condition_counts omitted{};
};

/// The query for the first page of records for `to_overview`. It costs the
/// store one statement.
backend::list_query overview_query(std::string prefix = {});

/// Judges the rows of `records`, and adds the units with `prefix` that have no
/// record but are named by the members in `all`.
overview to_overview(backend::listing records, view all,
                     std::string_view prefix = {}, bool is_complete = true);

} // namespace leasehold::fleet

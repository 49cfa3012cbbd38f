// SPDX-License-Identifier: Apache-2.0
//
// How each unit of a fleet is doing, judged from the records of its store.
// Times are as in view.hpp, and all text must be escaped before it is shown.
#pragma once

#include "leasehold/fleet/view.hpp"
#include "leasehold/run_history.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold::fleet {

/// In the order in which they need attention.
enum class unit_condition : std::uint8_t {
  /// It has failed too often, and waits for an operator.
  quarantined,
  /// A pool has given it up, and no run has succeeded since.
  failed,
  /// Its last run failed.
  failing,
  /// It should be running, and nobody holds it.
  uncovered,
  /// Periodic work that is overdue.
  late,
  /// A pause keeps it from starting.
  paused,
  running,
  /// It is not due, or nobody expects it to run.
  idle,
  retired,
};

inline constexpr std::size_t unit_condition_count = 9;

std::string to_string(unit_condition x);

/// Whether it is one of the first five.
inline bool is_trouble(unit_condition x) noexcept {
  return x < unit_condition::paused;
}

/// Work is late after a tenth of its interval, but not before this.
inline constexpr duration least_lateness = std::chrono::seconds{10};

/// Nor later than this, unless its pool has `late_after`.
inline constexpr duration most_lateness = std::chrono::hours{1};

/// What the holder of a shard of entities reported last; 0 without a holder.
struct shard_load {
  std::uint64_t active_entities = 0;
  double requests_per_second = 0;
};

struct unit_report {
  std::string work_id{};

  /// Without state and history. Absent if the unit has never run.
  std::optional<backend::row> record{};

  /// Newest first.
  std::vector<run_record> runs{};

  /// Empty unless a pool with a name runs it.
  std::string pool{};

  unit_condition condition = unit_condition::idle;

  /// When it is, or was, to run next; 0 if that is not known.
  std::int64_t due_us = 0;

  /// It is overdue, even if its condition names a more urgent problem.
  bool is_late = false;

  std::optional<run_progress> progress{};

  /// Only for a shard whose record was listed with its state.
  std::optional<shard_load> shard{};
  unit_standing standing{};
  /// When its backoff ends; 0 if none is known.
  std::int64_t retry_us = 0;
  /// Its record has times that are yet to come: the store's clock was ahead, or
  /// is behind.
  bool is_misdated = false;
  /// Due times were skipped, and no run has succeeded since.
  bool has_skipped = false;
  /// It is due, and the semaphore of its pool decides when it runs.
  bool awaits_place = false;
  /// It was taken off its list, and is idle.
  bool is_removed = false;
  /// Its pool is running without it, and no removal is recorded.
  bool is_unlisted = false;
  /// Only locks have used its record. Nobody expects them back.
  bool is_lock = false;

  /// The newest run that went wrong; null if none is known.
  const run_record* last_failure() const;

  /// When the last success ended; 0 if none is known.
  std::int64_t success_us() const;
};

struct list_standing;

/// Derives the condition of each unit from its record, the members and the
/// wishes.
class unit_judge {
public:
  /// `all` must outlive it.
  explicit unit_judge(const view& all);

  /// For a row that was listed with details and history at `now_us`. Progress
  /// is also read from its state, if it has that.
  unit_report judge(backend::row record, std::int64_t now_us) const;

  /// For a unit that has no record.
  unit_report judge_absent(const std::string& work_id) const;

  /// The units that members have named, with a member that runs each.
  const std::map<std::string, const member*>& named() const noexcept {
    return named_;
  }

  /// Whether a member has named the unit, or has units that it did not name.
  bool may_be_run(const std::string& work_id) const;

  /// Whether a row is judged as work, and not as a record of leasehold's own.
  /// `hides_places` also leaves out the places that no running pool uses.
  bool is_work(const backend::row& record, bool hides_places = false) const;

  /// What the members have published, and the units that two pools list. Each
  /// text names its members, and is there once. `is_wanted` may select them by
  /// the pools that they concern.
  std::vector<member_problem>
  problems(const std::function<bool(const std::string& pool)>& is_wanted
           = {}) const;

private:
  /// When its unit is expected, from a live pool or else from its last runs.
  /// Nothing if it is off its list. `lister` has named the unit, or is null.
  std::optional<run_note> expectation(unit_report& x,
                                      const list_standing& listed,
                                      const member* lister) const;

  void decide(unit_report& x, const list_standing& listed,
              std::int64_t now_us) const;

  const view& all_;
  std::map<std::string, const member*> named_;
  /// The live pools, with whether `named_` has all their units.
  std::map<std::string, std::pair<const member*, bool>> pools_;
  std::map<std::string, std::uint32_t, std::less<>> semaphores_;
  /// Each with the second of its pools.
  std::vector<std::pair<member_problem, std::string>> overlaps_;
};

/// An alarm is overdue when its entity has not handled it for this long.
inline constexpr duration alarm_lateness = std::chrono::seconds{10};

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

  /// By work ID.
  std::vector<unit_report> units{};

  /// False if the store had more records than were read.
  bool is_complete = true;

  /// `to_overview` leaves it empty.
  std::vector<type_health> types{};

  /// See unit_judge::problems.
  std::vector<member_problem> problems{};

  /// How many units in each condition `units` leaves out, by pool.
  /// `to_overview` leaves it empty.
  condition_counts omitted{};
};

/// Counts `units` and `omitted`. So that the number of keys stays bounded, a
/// pool without members counts under "", except for its units in trouble.
condition_counts count_by_pool(const overview& all);

/// Selects the first page of records for `to_overview`: one statement.
backend::list_query overview_query(std::string prefix = {});

/// Takes the rows of `records`, and adds the units with `prefix` that only the
/// members in `all` know of.
overview to_overview(backend::listing records, view all,
                     std::string_view prefix = {}, bool is_complete = true);

} // namespace leasehold::fleet

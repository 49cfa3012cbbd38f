// SPDX-License-Identifier: Apache-2.0
//
// Judges single units, and counts them by their condition.
#pragma once

#include "leasehold/fleet/overview.hpp"
#include "leasehold/store_time.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::internal {

struct list_status;
struct expectation;
struct unit_evidence;

/// Whether the condition needs attention: `quarantined` up to `late`.
inline bool is_trouble(fleet::unit_condition x) noexcept {
  return x < fleet::unit_condition::paused;
}

/// Derives the condition of each unit from its record, the running pools
/// (members) and the operators' requests, such as pauses.
class unit_reporter {
public:
  /// `all` must outlive the reporter.
  explicit unit_reporter(const fleet::view& all);

  /// Judges a row that was listed with details and history at `now_us`. If the
  /// row has its state, the progress is also read from that.
  fleet::unit_report judge(backend::row record, std::int64_t now_us,
                           bool keeps_history = false) const;

  /// Judges a unit that has no record.
  fleet::unit_report judge_absent(const std::string& work_id) const;

  /// The units that members name in their rosters (their published lists of
  /// work IDs), each with a member that lists it.
  const std::map<std::string, const fleet::member*>& named() const noexcept {
    return named_;
  }

  /// Whether a member names the unit in its roster, or has more units than its
  /// roster names.
  bool may_be_run(const std::string& work_id) const;

  /// A member that lists the unit, or else one of the pool that had it last;
  /// null if none is running. `record` may be null.
  const fleet::member* member_for(const std::string& work_id,
                                  const backend::row* record) const;

  /// Whether a row is judged as work, and not as a record of leasehold's own. A
  /// place of a semaphore that no running pool uses counts as work, unless
  /// `hides_places` is set.
  bool is_work(const backend::row& record, bool hides_places = false) const;

  /// The problems that members have published, and one for each two pools that
  /// list the same unit. Each text names its members, and occurs once.
  /// `is_wanted` may select the problems by the pools that they concern.
  std::vector<fleet::member_problem>
  problems(const std::function<bool(const std::string& pool)>& is_wanted
           = {}) const;

private:
  /// A running pool.
  struct live_pool {
    const fleet::member* who;
    /// `named_` has all units of the pool.
    bool is_complete;
  };

  const fleet::member* lister_of(const std::string& work_id) const;

  /// Returns the unit's schedule or interval, according to a running pool or
  /// else to the unit's last runs. Returns nothing if the unit was removed from
  /// its pool, and notes in `report` what is known of that.
  std::optional<expectation> expectation_for(unit_evidence& unit,
                                             const list_status& listed,
                                             fleet::unit_report& report) const;

  /// `before_idle` is set if the unit's newest grant runs no work, and is the
  /// exit that this grant has found.
  void decide(unit_evidence unit, const list_status& listed, store_time now,
              std::optional<exit_mode> before_idle,
              fleet::unit_report& report) const;

  const fleet::view& all_;
  std::map<std::string, const fleet::member*> named_;
  std::map<std::string, live_pool> pools_;
  std::map<std::string, std::uint32_t, std::less<>> semaphores_;
  /// One problem for each two pools that list the same unit. The problem's
  /// `pool` names one of the two, and the string names the other.
  std::vector<std::pair<fleet::member_problem, std::string>> overlaps_;
};

/// An alarm is overdue when its entity has not handled it for this long.
inline constexpr duration alarm_lateness = std::chrono::seconds{10};

/// Counts the units in `all.units` and `all.omitted`, by pool and condition. To
/// bound the number of keys, a pool that no process runs is counted under "",
/// except for its units that need attention.
fleet::condition_counts count_by_pool(const fleet::overview& all);

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// Judges single units, and counts them by their condition.
#pragma once

#include "leasehold/fleet/overview.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::fleet {

struct list_status;

/// Whether the condition needs attention: `quarantined` up to `late`.
inline bool is_trouble(unit_condition x) noexcept {
  return x < unit_condition::paused;
}

/// Derives the condition of each unit from its record, the running pools
/// (members) and the operators' requests, such as pauses.
class unit_judge {
public:
  /// `all` must outlive the judge.
  explicit unit_judge(const view& all);

  /// Judges a row that was listed with details and history at `now_us`. If the
  /// row has its state, the progress is also read from that.
  unit_report judge(backend::row record, std::int64_t now_us,
                    bool keeps_history = false) const;

  /// Judges a unit that has no record.
  unit_report judge_absent(const std::string& work_id) const;

  /// The units that members name in their rosters (their published lists of
  /// work IDs), each with a member that lists it.
  const std::map<std::string, const member*>& named() const noexcept {
    return named_;
  }

  /// Whether a member names the unit in its roster, or has more units than its
  /// roster names.
  bool may_be_run(const std::string& work_id) const;

  /// Whether a row is judged as work, and not as a record of leasehold's own. A
  /// place of a semaphore that no running pool uses counts as work, unless
  /// `hides_places` is set.
  bool is_work(const backend::row& record, bool hides_places = false) const;

  /// The problems that members have published, and one for each two pools that
  /// list the same unit. Each text names its members, and occurs once.
  /// `is_wanted` may select the problems by the pools that they concern.
  std::vector<member_problem>
  problems(const std::function<bool(const std::string& pool)>& is_wanted
           = {}) const;

private:
  /// Returns the unit's schedule or interval, as a run_note, according to a
  /// running pool or else to the unit's last runs. Returns nothing if the unit
  /// was removed from its pool. `lister` is a member that publishes the unit's
  /// work ID as one of its own, or null.
  std::optional<run_note> expectation(unit_report& x, const list_status& listed,
                                      const member* lister) const;

  /// `before_idle` is set if the unit's newest grant runs no work, and is the
  /// exit that this grant has found.
  void decide(unit_report& x, const list_status& listed, std::int64_t now_us,
              std::optional<exit_mode> before_idle) const;

  const view& all_;
  std::map<std::string, const member*> named_;
  /// The live pools by name: one member of each, and whether `named_` has all
  /// units of that pool.
  std::map<std::string, std::pair<const member*, bool>> pools_;
  std::map<std::string, std::uint32_t, std::less<>> semaphores_;
  /// One problem for each two pools that list the same unit. The problem's
  /// `pool` names one of the two, and the string names the other.
  std::vector<std::pair<member_problem, std::string>> overlaps_;
};

/// An alarm is overdue when its entity has not handled it for this long.
inline constexpr duration alarm_lateness = std::chrono::seconds{10};

/// Counts the units in `all.units` and `all.omitted`, by pool and condition. To
/// bound the number of keys, a pool that no process runs is counted under "",
/// except for its units that need attention.
condition_counts count_by_pool(const overview& all);

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/look.hpp"
#include "leasehold/fleet/standing.hpp"
#include "leasehold/fleet/view.hpp"

#include <map>
#include <set>

namespace leasehold::fleet {

/// Tells whether the failures on this member are its own fault, and whether
/// another member could do its work.
class track_record {
public:
  void on_failure(const std::string& work_id, std::int64_t number,
                  bool is_unstarted, moment began, moment now);

  void on_success(moment now) {
    succeeded_at_ = now;
    streak_ = {};
  }

  /// A run that has far outlasted the failures is as good as a success.
  void on_running(moment began, moment now);

  /// See member::is_succeeding.
  bool is_succeeding() const;

  /// Learns how others have fared with a unit.
  void on_read(const std::string& work_id, const unit_past& past,
               const std::string& holder_id);

  /// Whether the unit has failed here, and its next result is of interest.
  bool follows(const std::string& work_id) const {
    return streak_.tokens.contains(work_id);
  }

  void forget(const std::string& work_id) {
    streak_.tokens.erase(work_id);
    streak_.also_failed_on.erase(work_id);
    streak_.unstarted.erase(work_id);
  }

  /// After each poll.
  void review(const view& all, const member& self, moment now);

  /// See member::own_failures.
  std::uint32_t own_failures() const {
    return own_failures_;
  }

  bool takes_work_last() const {
    return own_failures_ != 0 && !(twins_.empty() && rosters_.empty());
  }

  moment failed_at() const {
    return streak_.failed_at;
  }

  /// Whether a sound member has the unit too, and takes work.
  bool has_other_member(const std::string& work_id) const;

private:
  /// The failures since the last success here.
  struct streak {
    /// Of the last failed run of each unit that has not succeeded since.
    std::map<std::string, std::int64_t> tokens;
    /// The other member on which such a unit has failed last.
    std::map<std::string, std::string> also_failed_on;
    /// How many of those runs others have made up for.
    std::uint32_t mended = 0;
    /// The units that could not start.
    std::set<std::string> unstarted;
    duration longest{0};
    moment failed_at = long_ago;
  };

  struct twin {
    duration away_for{0};
    bool is_succeeding = false;
  };

  void review_peers(const view& all, const member& self, duration elapsed);

  /// How many units have failed here, and on no member that is succeeding. 0
  /// without such a member.
  std::size_t failed_only_here() const;

  streak streak_;
  moment succeeded_at_ = long_ago;
  std::uint32_t own_failures_ = 0;
  /// The sound members that have the same units, or too many to name them.
  std::map<std::string, twin, std::less<>> twins_;
  moment reviewed_at_{0};
  /// The units of the other sound members, by their digests.
  std::map<std::uint64_t, std::set<std::string>> rosters_;
};

} // namespace leasehold::fleet

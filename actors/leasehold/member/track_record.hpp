// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/snapshot.hpp"
#include "leasehold/fleet/view.hpp"
#include "leasehold/unit/past.hpp"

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

  /// Call it for a run that is still going on. The run counts as a success if
  /// it began after the last failure, and has lasted far longer than the failed
  /// runs.
  void on_running(moment began, moment now);

  /// See member::is_succeeding.
  bool is_succeeding() const;

  /// Learns from a unit's history whether it has since failed or succeeded on
  /// other members.
  void on_read(const std::string& work_id, const internal::unit_past& past,
               const std::string& holder_id);

  /// Whether the unit has failed on this member, and no later success is known.
  /// `on_read` learns only from such units.
  bool follows(const std::string& work_id) const {
    return streak_.tokens.contains(work_id);
  }

  void forget(const std::string& work_id) {
    streak_.tokens.erase(work_id);
    streak_.also_failed_on.erase(work_id);
    streak_.unstarted.erase(work_id);
  }

  /// Call it after each poll. It judges anew whether the failures are this
  /// member's own fault.
  void review(const view& all, const member& self, moment now);

  /// See member::own_failures.
  std::uint32_t own_failures() const {
    return own_failures_;
  }

  bool takes_work_last() const {
    return own_failures_ != 0 && !(equal_peers_.empty() && rosters_.empty());
  }

  moment failed_at() const {
    return streak_.failed_at;
  }

  /// Whether another member could run the unit: one that lists it, is not
  /// drained, and does not blame itself for failures.
  bool has_other_member(const std::string& work_id) const;

private:
  /// The failures on this member since its last success.
  struct streak {
    /// By work ID, the token of the last failed run of each unit that has not
    /// succeeded since.
    std::map<std::string, std::int64_t> tokens;
    /// By work ID, the other member on which one of those units has failed
    /// last.
    std::map<std::string, std::string> also_failed_on;
    /// How many of those failed runs were followed by a success on another
    /// member.
    std::uint32_t succeeded_elsewhere = 0;
    /// The units whose work could not even be started on this member.
    std::set<std::string> unstarted;
    duration longest{0};
    moment failed_at = long_ago;
  };

  struct equal_peer {
    duration away_for{0};
    bool is_succeeding = false;
  };

  void review_peers(const view& all, const member& self, duration elapsed);

  /// How many units have failed here, but on no member whose runs are
  /// succeeding. 0 if there is no such member.
  std::size_t failed_only_here() const;

  streak streak_;
  moment succeeded_at_ = long_ago;
  std::uint32_t own_failures_ = 0;
  /// By holder ID, the healthy members that have the same units as this one, or
  /// too many units to publish all their work IDs.
  std::map<std::string, equal_peer, std::less<>> equal_peers_;
  moment reviewed_at_{0};
  /// The units of the healthy members that are not in `equal_peers_`, by
  /// `member::digest`.
  std::map<std::uint64_t, std::set<std::string>> rosters_;
};

} // namespace leasehold::fleet

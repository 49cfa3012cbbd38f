// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/look.hpp"
#include "leasehold/fleet/look_messages.hpp"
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

  void on_success() {
    streak_ = {};
  }

  /// A run that has far outlasted the failures is as good as a success.
  void on_running(moment began, moment now);

  /// See unit_past::mended.
  void on_mended(const std::string& work_id, std::int64_t number);

  /// Whether the unit has failed here, and its next result is of interest.
  bool follows(const std::string& work_id) const {
    return streak_.tokens.contains(work_id);
  }

  void forget(const std::string& work_id) {
    streak_.tokens.erase(work_id);
  }

  /// After each poll.
  void review(const view& all, const member& self, moment now);

  /// See member::own_failures.
  std::uint32_t own_failures() const {
    return own_failures_;
  }

  bool takes_work_last() const {
    return own_failures_ != 0 && has_sound_peer_;
  }

  moment failed_at() const {
    return streak_.failed_at;
  }

  /// Whether a sound member has the unit too, and takes work.
  bool has_other_member(const std::string& work_id) const;

private:
  /// The failures since the last success here.
  struct streak {
    /// Of the last failed run of each unit.
    std::map<std::string, std::int64_t> tokens;
    /// How many of those runs others have made up for.
    std::uint32_t mended = 0;
    /// How many units could not start.
    std::uint32_t unstarted = 0;
    duration longest{0};
    moment failed_at = long_ago;
  };

  streak streak_;
  std::uint32_t own_failures_ = 0;
  bool has_sound_peer_ = false;
  /// One of them has the same units, or too many to name them.
  bool has_twin_ = false;
  /// The units of the other sound members, by their digests.
  std::map<std::uint64_t, std::set<std::string>> rosters_;
};

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/random.hpp"
#include "leasehold/slot/dispatcher.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace leasehold::fleet {

/// Finds free units for a pool whose share limits it. Such a pool cannot wait
/// for the leases of all its units, since it might get them all. So it lists
/// their rows instead: often while it has room, and otherwise when a unit seems
/// to have no holder.
class free_unit_scan {
public:
  struct settings {
    std::string holder_id;
    duration idle;
    /// A unit that stays free for this long is taken even beyond the share.
    duration takeover_delay;
    random_source_ptr random;
  };

  free_unit_scan(port& io, dispatcher& permits, settings how);

  /// Schedules the next scan, after each poll.
  void plan(std::uint32_t waiting, std::uint64_t held_by_others,
            std::uint32_t members, bool has_room);

  /// Scans as soon as possible, because units may have become free, or the pool
  /// may have more room.
  void hurry();

  /// Counts the takeover delay from `when`, because the other members have had
  /// no chance to take units before then.
  void delay_takeovers_from(moment when) {
    takeovers_from_ = when;
  }

  void tick();

  /// Set while this member keeps failing. It then leaves a free unit to the
  /// others for twice the takeover delay.
  bool comes_last = false;

  /// The holder IDs of the members that ask the others to take the units which
  /// keep failing on them. Those units are taken even beyond the share.
  std::set<std::string> offering;

private:
  void read_page();

  void classify(unit& x, const backend::row* record, std::int64_t now_us);

  /// Whether to try a free unit now, whatever the share. The planner then reads
  /// its history under the lease, and gives it back during a backoff.
  bool cannot_wait(const unit& x, const backend::row& record) const;

  void finish();

  port& io_;
  dispatcher& permits_;
  settings how_;
  std::optional<row_finder> finder_;
  /// The indexes of the units that were parked (left to wait for a scan), and
  /// that this scan has found free.
  std::vector<std::uint32_t> found_;
  duration pause_;
  /// The shortest time between scans, which grows with the number of rows.
  duration min_interval_{0};
  bool has_room_ = false;
  moment began_ = long_ago;
  moment next_at_ = not_planned;
  moment covered_at_ = long_ago;
  moment takeovers_from_ = long_ago;
};

} // namespace leasehold::fleet

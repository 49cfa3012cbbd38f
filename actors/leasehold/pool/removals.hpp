// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/pool/list_audit.hpp"
#include "leasehold/pool/other_lists.hpp"
#include "leasehold/pool/planner.hpp"

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>

namespace leasehold::fleet {

/// Records that units have left a pool's list, and takes that back for units
/// that it has (ADR 90). While another member may list a unit, it waits. If
/// that member then vanishes, the unit is lost and not removed, unless the
/// member had an older form of this list.
class removals {
public:
  struct settings {
    /// As the agent keeps it.
    const member& self;
    duration ttl;
    duration poll;
    random_source_ptr random;
  };

  removals(port& io, const dispatcher& permits, planner& marks, settings how);

  /// For `member::list`. It is 0 until the pool has units, and then stays.
  std::uint32_t list();

  /// For `member::removals`.
  std::uint32_t count() const {
    return count_;
  }

  /// Meanwhile it records no removals.
  bool is_list_in_doubt = false;

  /// The pool has got a unit, or something may have marked one that it has.
  void recheck(const std::string& work_id);

  void on_removed(const std::string& work_id);

  void on_poll(const look& got);

  void tick();

  /// The pool ends, so it records at once what it can.
  void finish();

  /// Whether it has removals to record before the pool ends.
  bool is_busy() const {
    return is_working_ && (is_writing_ || !dropped_.empty());
  }

private:
  /// Whether other members have a unit. The later ones weigh more.
  enum class claim : std::uint8_t {
    none,
    /// Their list is a form of this one, and too long for their roster.
    possible,
    /// It is a form of this one, so they are likely to follow.
    lagging,
    foreign,
  };

  /// A unit that has left the list, and whose removal is not recorded yet.
  struct dropped {
    moment since{0};
    moment read_at = long_ago;
    /// The list that had it, if the audit has found it; else 0.
    std::uint32_t list = 0;
    /// Absent until the next poll.
    std::optional<claim> claimed = {};
  };

  using rows = std::vector<backend::row>;

  bool is_listed(const std::string& work_id) const;

  claim claim_of(const other_list& other, const std::string& work_id,
                 const dropped& x) const;

  bool is_former_list(const other_list& other, const dropped& x) const;

  /// Gives up the units that these members have taken with them.
  void note_losses(const std::vector<other_list>& gone);

  void queue_unclaimed(bool have_lists_changed);

  void plan_audit(const view& all);
  void read_for_audit();
  void end_audit();

  void go_on();
  void read_page(const std::shared_ptr<row_finder>& finder, rows found);

  /// Whether the unit gets a mark now.
  bool needs_mark(const std::string& work_id, const backend::row* record,
                  const backend::listing& page);

  void acquire(rows found);
  void write(const rows& found, const std::vector<backend::outcome>& grants);

  /// Comes back to the unit, unless `why` will last.
  void postpone(const std::string& work_id, ec why);

  port& io_;
  const dispatcher& permits_;
  planner& planner_;
  settings how_;
  other_lists others_;
  std::map<std::string, dropped> dropped_;
  /// The units whose records it reads after the next poll, and now.
  std::set<std::string> later_;
  std::set<std::string> queue_;
  /// The last digests of its own list.
  std::deque<std::uint64_t> digests_;
  std::optional<list_audit> audit_;
  /// The lists that have gone before the end of the audit.
  std::vector<other_list> gone_;
  std::set<std::uint32_t> predecessors_;
  moment audit_at_ = not_planned;
  moment recheck_at_ = long_ago;
  std::uint32_t list_ = 0;
  std::uint32_t count_ = 0;
  bool has_planned_audit_ = false;
  bool needs_recheck_ = false;
  bool is_working_ = false;
  bool is_writing_ = false;
  bool has_finished_ = false;
};

} // namespace leasehold::fleet

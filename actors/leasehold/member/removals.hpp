// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/member/list_audit.hpp"
#include "leasehold/member/other_lists.hpp"
#include "leasehold/member/planner.hpp"

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>

namespace leasehold::fleet {

/// Records in a unit's history that the unit was removed from the pool's list
/// of units, and revokes that if the pool lists the unit again (ADR 90). It
/// waits while another member (a process that runs the pool) may still list the
/// unit. If that member then vanishes, no removal is recorded, unless the
/// member had an older version of this pool's list.
class removals {
public:
  /// `self` is the record in which this process describes itself to the other
  /// members. The pool's agent keeps it up to date.
  removals(port& io, const dispatcher& permits, planner& writer,
           const member_settings& how, const member& self);

  /// Returns the ID of this pool's list of units, for `member::list`. The ID is
  /// 0 until the pool has units, and then stays the same even if they change.
  std::uint32_t list();

  /// The number of removals recorded, for `member::removals`.
  std::uint32_t count() const {
    return count_;
  }

  /// The pool's list of units may be wrong. While this is set, no removals are
  /// recorded.
  bool is_list_in_doubt = false;

  /// Schedules a read of a listed unit's record, so that a removal recorded
  /// there is revoked. Call it when the unit is added, or when somebody may
  /// have declared it removed.
  void recheck(const std::string& work_id);

  void on_removed(const std::string& work_id);

  void on_poll(const snapshot& got);

  void tick();

  /// The pool is ending, so the removals that need no further wait are recorded
  /// at once.
  void finish();

  /// Whether removals are still being recorded, for which an ending pool waits.
  bool is_busy() const {
    return is_working_ && (is_writing_ || !dropped_.empty());
  }

private:
  /// Whether other members still list a unit that this member has dropped. A
  /// later value takes precedence over an earlier one.
  enum class still_listed : std::uint8_t {
    none,
    /// They may list it, since they publish only a part of their work IDs.
    /// They have an older version of our list, or the list that the unit was
    /// removed from.
    possible,
    /// They list it in an older version of this list, so they are likely to
    /// drop it too.
    lagging,
    foreign,
  };

  /// A unit that has left the list, and whose removal is not recorded yet.
  struct dropped {
    moment since{0};
    moment read_at = long_ago;
    /// The ID of the list that had the unit, if list_audit (the search for
    /// units removed during a restart) has found the unit; else 0.
    std::uint32_t list = 0;
    /// Whether other members list the unit; absent until the next poll.
    std::optional<still_listed> listed = {};
  };

  using rows = std::vector<backend::row>;

  bool is_listed(const std::string& work_id) const;

  still_listed listing_by(const other_list& other, const std::string& work_id,
                          const dropped& x) const;

  bool is_former_list(const other_list& other, const dropped& x) const;

  /// Takes the units that the vanished members `gone` may still have listed out
  /// of `dropped_`, so that no removal is recorded for them. Members whose list
  /// this member's list has replaced are ignored.
  void note_losses(const std::vector<other_list>& gone);

  void queue_unclaimed(bool have_lists_changed);

  void plan_audit(const view& all);
  void read_for_audit();
  void end_audit();
  /// Notes that a holder has this member's list. Returns whether that has
  /// replaced one of `far_lists_`.
  bool note_machine_of(std::string_view holder_id);

  void go_on();

  /// Whether to write an entry into the unit's history now, saying that it was
  /// removed or is listed again.
  bool needs_list_update(const std::string& work_id, const backend::row* record,
                         const backend::listing& page);

  void acquire(rows found);
  void write(const rows& found, const std::vector<backend::outcome>& grants);

  /// Tries the unit again later, unless the error `why` is permanent.
  void postpone(const std::string& work_id, ec why);

  port& io_;
  const dispatcher& permits_;
  planner& planner_;
  const member_settings& how_;
  const member& self_;
  other_lists others_;
  std::map<std::string, dropped> dropped_;
  /// The units whose records must be read: those in `later_` after the next
  /// poll, and those in `queue_` now.
  std::set<std::string> later_;
  std::set<std::string> queue_;
  /// The last values of this member's `member::digest`, by which older versions
  /// of its list are recognised.
  std::deque<std::uint64_t> digests_;
  std::optional<list_audit> audit_;
  /// The lists that were in use when this member started.
  std::set<std::uint32_t> first_lists_;
  /// The other earlier lists, with their machines. Until one of those has this
  /// member's list, the list may belong to members that are only missing.
  std::map<std::uint32_t, std::set<std::string>> far_lists_;
  /// The unit lists of members that have vanished while `audit_` was running.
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

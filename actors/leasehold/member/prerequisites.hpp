// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/member/planner.hpp"

namespace leasehold::fleet {

/// Tells the planner how far the two things have come that a due run may wait
/// for: the pool in `after`, and its own pool's list of units. It also
/// describes that wait for the member record.
class prerequisites {
public:
  prerequisites(port& io, planner& plans, const member_settings& how);

  /// The pool has just got its first list.
  void start();

  /// Takes the record of the followed pool from a poll. Gives `times` the
  /// schedule of that pool, if it has none of its own.
  void on_poll(const snapshot& got, timetable& times);

  /// If the pool's own record shows that its latest due time is still open, the
  /// list with which it has started counts as the list for that time.
  void on_first_poll(const snapshot& got);

  /// Asks for the list of units, if a due time needs it.
  void ask_for_list();

  /// The list for this due time has been applied.
  void on_list(internal::store_time due);

  /// From when a unit counts as listed if it is added now: while the list for a
  /// due time is awaited, from before that time.
  moment listing_time() const;

  /// Adds the wait to a member record that already has its schedule. Returns a
  /// problem if the wait has lasted too long, or may never end.
  std::optional<member_problem> describe(const view& all, member& self);

private:
  using store_time = internal::store_time;

  void read_followed_pool(const snapshot& got, const std::string& name);

  /// Whether to believe a record which says that all units have retired. A
  /// deploy may just have brought new ones.
  bool is_still_over(const view& all, const std::string& name) const;

  /// For a follower without due times: asks for the list once the other pool's
  /// work is over. Returns a time while that list is awaited.
  std::optional<store_time> ask_for_last_list(store_time now);

  void ask_for_due_list(store_time latest);

  /// The latest due time, if the pool has a schedule.
  std::optional<store_time> latest_time() const;

  bool is_allowed(store_time due) const;

  std::string wait_text(const held_unit& x) const;

  /// How long `x` may wait before that is a problem.
  duration patience_with(const held_unit& x, const member& self,
                         bool is_served) const;

  std::string advice(const view& all, const member& self) const;

  port& io_;
  planner& planner_;
  const member_settings& how_;
  std::optional<pool_record> record_;
  moment started_{0};
  /// The list is good for the due times up to this one. Absent until the
  /// store's time is known.
  std::optional<store_time> listed_;
  /// Since when the followed pool has had neither a record nor a member.
  moment unknown_since_ = not_planned;
  /// When the followed pool was last found incomplete.
  moment incomplete_at_ = long_ago;
  /// See `ask_for_last_list`.
  std::optional<store_time> last_list_for_;
  bool rereads_list_ = false;
  bool borrows_schedule_ = false;
};

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/view_poller.hpp"
#include "leasehold/member/completion_keeper.hpp"
#include "leasehold/member/free_unit_scan.hpp"
#include "leasehold/member/membership.hpp"
#include "leasehold/member/prerequisites.hpp"
#include "leasehold/member/removals.hpp"
#include "leasehold/member/which_member.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace leasehold::fleet {

/// The part of a POOL that makes it a member of the fleet (all pools that use
/// the store). It applies the pool's share, the schedule, and operators'
/// requests such as pauses ("wishes") to the units. It only decides when a slot
/// tries its lease and when it stops, so no mistake here can give a unit two
/// holders.
class agent {
public:
  agent(port& io, dispatcher& permits, member_settings how);

  // -- starting and stopping the pool -----------------------------------------

  void start();

  /// Tells the other members that this one takes no new units. Running work
  /// still obeys operators' requests, such as a pause.
  void stop();

  /// Leaves the fleet. Returns true once that is done, or is not worth a
  /// further wait. Unless `is_hurried`, the agent waits for history entries
  /// that are being written, even during an outage. `has_unreleased` means that
  /// the pool has given up waiting for the release of some lease.
  bool finish(bool is_hurried, bool has_unreleased);

  bool has_finished() const {
    return !running_;
  }

  /// The operations that remove the member record, for a POOL that ends without
  /// `finish`.
  std::vector<backend::operation> leave_operations() {
    return membership_.leave_operations();
  }

  void tick();

  /// What the agent wants the POOL to do. The POOL collects this after each
  /// call to the agent, and after each answer of the store.
  std::vector<orders::any> take_orders();

  void on_freed(const std::vector<std::string>& work_ids);

  /// A unit was added to the running pool.
  void on_added(const std::string& work_id) {
    removals_.recheck(work_id);
  }

  /// See prerequisites::listing_time.
  moment listing_time() const {
    return prerequisites_.listing_time();
  }

  /// The pool has applied the list that it has asked for.
  void on_list(internal::store_time due) {
    prerequisites_.on_list(due);
  }

  /// A unit has left the pool. This is not called for a retired unit, whose
  /// work is done for good.
  void on_removed(const std::string& work_id) {
    removals_.on_removed(work_id);
  }

  // -- calls about the pool's slots -------------------------------------------

  /// Queues a unit for a permit to try its lease, unless an operator's request
  /// or the planner holds it back. Nor is a unit queued if its work ID is that
  /// of the pool's semaphore, or of its first place: see is_of_own_semaphore.
  void admit(unit& x);

  /// The condition to send with an acquire of this unit that begins now. The
  /// store refuses the acquire if, by that condition, the unit is not due.
  backend::due_rule rule_for(const unit& x) const {
    return planner_.rule_for(x);
  }

  /// Drops what is known about a unit whose slot has ended.
  void forget(const unit& x) {
    planner_.forget(x);
    track_.forget(*x.id);
  }

  void on_tally(const unit& x, internal::run_tally tally);

  void follow_trigger(const std::string& work_id);

  /// Applies operators' requests, such as pauses and handovers, and the limit
  /// of the pool's share to a unit in any phase.
  void review(unit& x);

  void on_grant(const internal::slot_asks& what);

  /// Returns whether the pool should wake the slot after its pause.
  bool on_sleep(const internal::slot_sleeps& what);

private:
  bool is_named_successor(const unit& x) const;

  /// Lets the work start, unless the planner or an operator's request forbids
  /// it.
  void answer_grant(orders::answer what);

  void on_read(const view_poller::news& what);

  void on_failure(const snapshot& read);

  /// Without the members, the pool takes all that it gets. Without the wishes,
  /// it starts nothing.
  void on_refusal(const snapshot& read);

  void on_membership(const backend::outcome& got);

  /// Waits for the other members to show up before this one takes its share: at
  /// the start, and after an outage.
  void gather();

  /// Counts the units, computes this member's share, and sets the limit on
  /// permits from it.
  void replan();

  /// The members whose offers this one can take: see member::has_offers.
  std::set<std::string> offering_peers() const;

  /// Counts the runs that a stopping pool still has.
  void count_remaining();

  /// Adds the schedule, the problems and the roster (the encoded list of work
  /// IDs) to the member record, for the commands that show the fleet.
  void describe_work();

  /// Adds the problems that keep this member from its work to the member
  /// record.
  void describe_problems();

  void set_limit(std::optional<std::uint32_t> limit);

  void give_surplus();

  void announce(const std::vector<wish>& former);

  void follow_handovers();

  /// Fetches the current schedule and timing from options::current_timetable,
  /// or the schedule of the followed pool, and plans all units anew if they
  /// have changed.
  void follow_timetable(const snapshot& got);

  /// Lets the planner begin, if it has waited for the first poll.
  void begin_planning();

  /// Has the record of a unit read again before its next attempt.
  void plan_anew(unit& x);

  void may_be_free(unit& x);

  void interrupt(unit& x, internal::failure why);

  void warn(const std::string& part, ec code, const std::string& detail);

  bool is_greedy() const {
    return how_.pool.share == share_mode::greedy;
  }

  port& io_;
  dispatcher& permits_;
  member_settings how_;
  view_poller view_poller_;
  membership membership_;
  free_unit_scan scan_;
  track_record track_;
  member self_;
  planner planner_;
  removals removals_;
  prerequisites prerequisites_;
  completion_keeper completion_;
  /// The timetable as the pool's owner has given it, and why a later one is not
  /// in force.
  timetable given_;
  std::string timetable_problem_;
  /// The wait for a prerequisite has been reported as a problem.
  bool is_held_back_ = false;
  std::vector<orders::any> orders_;
  share_plan plan_;
  /// The `member::digest` of the units that `self_.roster` was encoded from.
  std::optional<std::uint64_t> roster_of_;
  /// The store's time at the last poll; absent before the first.
  std::optional<std::int64_t> polled_us_;
  std::int64_t gave_us_ = 0;
  moment epoch_began_{0};
  moment gather_until_ = not_planned;
  moment handovers_at_ = not_planned;
  moment leave_until_ = not_planned;
  moment stopped_at_ = long_ago;
  moment left_at_ = long_ago;
  bool running_ = false;
  bool gathering_ = false;
  /// The store refuses to write the member record, so other members do not see
  /// this one.
  bool refused_ = false;
  bool has_conflict_ = false;
  bool store_notifies_ = false;
  /// The planner has needed a unit's history, and the store kept none.
  bool has_missed_history_ = false;
  bool ignores_rerun_ = false;
  /// The units whose last run was refused for its checkpoint, and why.
  std::map<std::string, std::string> refusals_;
  /// How many reads in a row have met an outage.
  int failed_reads_ = 0;
  std::set<std::string> warned_;
};

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/conversation/outage.hpp"
#include "leasehold/event_stream.hpp"
#include "leasehold/fleet/view_poller.hpp"
#include "leasehold/member/orders.hpp"
#include "leasehold/member/plan_state.hpp"
#include "leasehold/member/track_record.hpp"
#include "leasehold/protocol/call_repeats.hpp"
#include "leasehold/random.hpp"
#include "leasehold/slot/dispatcher.hpp"
#include "leasehold/unit/attainment.hpp"

#include <atomic>
#include <map>
#include <set>

namespace leasehold::fleet {

class row_finder;

/// The settings of a pool. Its agent keeps them up to date, and shares them
/// with its parts.
struct member_settings {
  options pool;
  std::string holder_id;
  std::string contact;
  std::uint32_t max_held;
  duration ttl;
  duration idle;
  duration rerun;
  random_source_ptr random;
  duration backoff;
  /// Null if failures are not counted.
  std::function<failure_policy()> failures;
  event_stream_ptr observer;
  bool skips_retired = false;
  /// Tells the slots that the pool has the due times of the one that it runs
  /// after. May be null.
  std::shared_ptr<std::atomic<bool>> borrows_schedule = {};
};

/// A due unit that waits for another pool, or for its own pool's list.
struct held_unit {
  internal::prerequisite awaits = internal::prerequisite::none;
  std::optional<internal::store_time> due = {};
  /// When the unit should have begun.
  internal::store_time since = {};
};

/// Holds back the units of a pool that are not due, are backing off or are
/// quarantined. It reads a unit's record to learn when to try the lease. It
/// reads the record again under the lease, where no other member can interfere.
/// A unit whose last run succeeded costs no read, unless the pool has a
/// schedule, runs after another or only on triggers, or takes work last because
/// it keeps failing.
class planner {
public:
  /// What the planner has found out since the agent last called
  /// `take_findings`.
  struct findings {
    /// The indexes of units for which `allows` has turned true.
    std::vector<std::uint32_t> allowed;
    /// The results of `check`.
    std::vector<orders::answer> checked;
    bool misses_history = false;
    bool awaits_list = false;
  };

  /// `list` returns the ID of the pool's list of units: see member::list.
  planner(port& io, dispatcher& permits, const member_settings& how,
          const member& self, const view_poller& poller, track_record& track,
          std::function<std::uint32_t()> list);

  /// Whether the unit may try its lease.
  bool allows(const unit& x);

  bool is_urgent(const unit& x) const;

  /// The condition to send with an acquire of this unit that begins now. The
  /// store refuses the acquire if, by that condition, the unit is not due.
  backend::due_rule rule_for(const unit& x) const;

  /// Decides again whether the unit may run, now that its lease is granted. The
  /// result appears in `findings::checked`.
  void check(const unit& x, const internal::slot_asks& grant);

  findings take_findings() {
    return std::exchange(found_, {});
  }

  /// The unit's work starts, since nothing has vetoed its grant.
  void on_start(const unit& x);

  /// The unit's attempt has ended. Returns true if the planner, and not the
  /// slot's pause, decides when it is tried again.
  bool on_sleep(const unit& x, const internal::slot_sleeps& what);

  /// Call it when an operator's request, such as a pause, holds the unit back.
  /// A unit that the planner does not know yet is still put on its schedule.
  void on_blocked(const unit& x);

  /// Has the unit's record read again, because a trigger names the unit or the
  /// timetable has changed.
  void invalidate(const unit& x);

  void forget(const unit& x);

  /// Takes the store's time from an answer of the store.
  void note_time(internal::store_time now);

  /// An estimate of the store's time.
  internal::store_time store_now() const;

  void note_outage(moment when) {
    outage_at_ = std::max(outage_at_, when);
  }

  void tick();

  /// How much longer than the other members this one waits to retry a unit that
  /// has failed here.
  duration head_start{0};

  /// Executes `ops`, repeats them during an outage, and passes the last
  /// outcomes to `then`. It serves the leases that the pool takes only to write
  /// a history entry, which bypass the LEASE actor and its retries.
  void execute_with_retries(std::vector<backend::operation> ops,
                            internal::patience how,
                            const port::on_outcomes& then,
                            internal::outage<moment> so_far = {});

  /// The patience for the acquire of such a lease. It is repeated only to learn
  /// whether it was granted.
  internal::patience patience_in_doubt() const {
    return {std::min(how_.ttl, internal::longest_release_wait), true};
  }

  /// See unit_facts. Call `reconsider_held_units` after a change.
  std::optional<followed_pool> followed;
  std::optional<internal::store_time> listed_until;

  /// No unit is planned yet, since those facts need the first poll.
  bool awaits_view = false;

  /// The units that the pool has had by `first_list_at` count as listed for
  /// this due time.
  std::optional<internal::store_time> first_list_for;
  moment first_list_at = long_ago;

  const std::map<std::string, held_unit>& held_units() const {
    return held_;
  }

  void reconsider_held_units();

  /// Has the record of a waiting unit read once more, with the next poll.
  void watch(const std::string& id);

  /// As of the last read of the unit's record; null before the first.
  const internal::attainment* attainment_of(const unit& x) const;

  /// Grows whenever an attainment may have changed.
  std::uint64_t decisions() const {
    return decisions_;
  }

  /// See member::has_offers.
  bool has_offers() const;

  /// Whether the store keeps no history of runs, as of the last read.
  bool lacks_history() const {
    return lacks_history_ || drops_history_;
  }

  /// Repeats the calls of `execute_with_retries` that are due. Call it on each
  /// tick, also after the pool has stopped.
  void repeat_calls();

  /// Set when the pool stops. The planner then begins no more history marks
  /// (history entries without a run, such as for a skipped run).
  bool is_stopping = false;

  /// Whether the planner holds or is acquiring leases, to write history marks.
  bool is_busy() const {
    return writing_ > 0;
  }

private:
  using store_time = internal::store_time;

  /// What the planner remembers of a unit.
  struct tracked_unit {
    plan_state state;
    backend::due_rule rule = {};
    /// See next_run::asked and unit_facts::refused.
    std::optional<store_time> asked = {};
    std::optional<store_time> refused = {};
    /// When an operator's pause last held the unit back.
    std::optional<store_time> paused = {};
    /// When the record is read again.
    std::optional<store_time> until = {};
    /// Whether the observer was told of a wait, and when that wait ends.
    bool has_told_wait = false;
    std::optional<store_time> told_until = {};
    /// The digest of the unit's checkpoint, and the token of the run that has
    /// left that checkpoint.
    std::optional<std::uint32_t> digest = {};
    std::optional<std::int64_t> digest_of = {};
    /// For a store without history: the token of the last run on this member,
    /// and the end of the backoff after it.
    std::optional<std::int64_t> started = {};
    moment rests_until = long_ago;
    /// The token of the last run that has failed here.
    std::optional<std::int64_t> failed = {};
    /// See next_run::offered.
    std::optional<store_time> offered = {};
    /// The last due time for which the unit has waited for a prerequisite.
    std::optional<store_time> held_for = {};
    internal::attainment attained = {};
  };

  /// Receives a unit's row. The row is null if there is no record, or if the
  /// list has failed.
  using on_row
    = std::function<void(const backend::row*, const backend::listing&)>;
  using read_queue = std::multimap<std::string, on_row>;

  /// `grant` is null unless we hold the lease.
  internal::unit_facts facts_of(unit& x, const backend::row* record,
                                const internal::slot_asks* grant);

  void add_pool_facts(const unit& x, const tracked_unit& known,
                      internal::unit_facts& facts);

  internal::run_rules rules() const;

  /// Whether the planner decides about all units, and not only about those that
  /// have failed.
  bool tracks_all_units() const;

  /// Whether the unit is still known and in this stage. An answer of the store
  /// may arrive after the unit's SLOT has ended.
  bool is_at(const std::string& id, plan_stage stage) const;

  void step(const std::string& id, plan_event event);
  void read_again_at(const std::string& id, std::optional<store_time> time);
  void wait(const std::string& id, std::optional<store_time> until,
            bool is_watched);
  void queue_read(const std::string& id);
  void take(unit& x, const backend::row* record);
  void note_hold(const std::string& id, const internal::unit_facts& facts,
                 const internal::next_run& plan);

  void read_next();
  void read_page(const std::shared_ptr<read_queue>& batch,
                 const std::shared_ptr<row_finder>& finder);

  // -- history_marks.cpp ------------------------------------------------------

  /// Finds out with a scratch record whether the store keeps history marks
  /// (history entries without a run). Writing a mark takes a lease. A store
  /// that drops the mark would count that lease as an attempt to run, when it
  /// decides whether the unit is due.
  void probe_history();
  void end_probe();
  void acquire_for_history_marks();
  void write_history_mark(const token& tok, const prior& found);

  /// Ends the writing of a mark, and has the unit's record read again: at once,
  /// or with the next poll.
  void end_history_mark(const std::string& id, bool at_once);

  port& io_;
  dispatcher& permits_;
  const member_settings& how_;
  const member& self_;
  const view_poller& poller_;
  track_record& track_;
  std::function<std::uint32_t()> list_;
  findings found_;
  moment outage_at_ = long_ago;
  /// The latest scheduled time for which some unit is known to have begun a
  /// run.
  std::optional<store_time> batch_;
  std::vector<std::function<void()>> repeats_;
  moment repeat_at_ = not_planned;
  std::map<std::string, tracked_unit> tracked_;
  std::map<std::string, held_unit> held_;
  std::uint64_t decisions_ = 0;
  /// The waiting units, ordered by `until`; and the units whose records are
  /// polled while they wait.
  std::set<std::pair<store_time, std::string>> alarms_;
  std::set<std::string> watched_;
  moment watch_at_ = long_ago;
  std::size_t rows_read_ = 0;
  /// The pending reads. Those in `checks_` happen under a lease, and go first.
  read_queue checks_;
  read_queue reads_;
  bool is_reading_ = false;
  /// The units that are to get a history entry without a run (a mark).
  std::vector<std::string> awaiting_history_mark_;
  std::size_t writing_ = 0;
  /// The store's clock minus ours; absent before the store's first answer.
  std::optional<duration> skew_;
  bool has_probed_ = false;
  bool lacks_history_ = false;
  /// The store drops each run from the history when the next run begins.
  bool drops_history_ = false;
};

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/view_poller.hpp"
#include "leasehold/observer.hpp"
#include "leasehold/pool/dispatcher.hpp"
#include "leasehold/pool/next_run.hpp"
#include "leasehold/pool/orders.hpp"
#include "leasehold/pool/plan_state.hpp"
#include "leasehold/pool/track_record.hpp"
#include "leasehold/random.hpp"

#include <map>
#include <set>

namespace leasehold::fleet {

class row_finder;

/// Holds back the units of a pool that are not due, back off or are
/// quarantined. It reads a record to learn when to try, and again under the
/// lease, where no other member can interfere. A unit that has no schedule and
/// whose last run succeeded costs no read.
class planner {
public:
  struct settings {
    const options& pool;
    const view_poller& fleet;
    std::string holder_id;
    duration ttl;
    pool_observer_ptr observer;
    random_source_ptr random;
    const duration& rerun;
    const duration& backoff;
    /// Null if failures are not counted.
    std::function<failure_policy()> failures;
    /// Units may have to wait for their turn.
    bool has_queue;
    track_record& track;
    bool skips_retired = false;
    /// See member::list.
    std::function<std::uint32_t()> list;
  };

  /// What it has found out since the agent last asked.
  struct findings {
    /// The indexes of units for which `allows` has turned true.
    std::vector<std::uint32_t> allowed;
    /// The results of `check`.
    std::vector<orders::answer> checked;
    bool misses_history = false;
  };

  planner(port& io, dispatcher& permits, settings how);

  /// Whether the unit may try its lease.
  bool allows(const unit& x);

  bool is_urgent(const unit& x) const;

  /// For an attempt that begins now.
  backend::due_rule rule_for(const unit& x) const;

  /// Decides again, under the lease.
  void check(const unit& x, const internal::slot_asks& grant);

  findings take_findings() {
    return std::exchange(found_, {});
  }

  /// Nothing has vetoed its grant.
  void on_start(const unit& x);

  /// Returns whether the planner decides how long the unit rests.
  bool on_sleep(const unit& x, const internal::slot_sleeps& what);

  /// A wish holds the unit back. It is put on its schedule all the same.
  void on_barred(const unit& x);

  /// A trigger names the unit, or the timetable has changed.
  void call(const unit& x);

  void forget(const unit& x);

  /// After each answer of the store.
  void note_time(std::int64_t now_us);

  void note_outage(moment when) {
    outage_at_ = std::max(outage_at_, when);
  }

  void tick();

  /// See run_rules.
  duration head_start{0};

  /// A mark holds its unit without a LEASE, so this repeats its calls in an
  /// outage `until` then. For not_planned, only once an outcome is unknown.
  void insist(std::vector<backend::operation> ops, moment until,
              const port::on_outcomes& then);

  /// As of its last read.
  bool lacks_history() const {
    return lacks_history_ || drops_history_;
  }

  /// On each tick, also after the pool has stopped: see `insist`.
  void repeat_calls();

  /// A pool that stops writes no more marks.
  bool is_stopping = false;

  /// Whether it holds leases, to write marks.
  bool is_busy() const {
    return writing_ > 0;
  }

private:
  struct entry {
    plan_state state;
    backend::due_rule rule = {};
    /// The due time that `rule` leaves to the store's decision, if any.
    std::int64_t asked_us = 0;
    /// When a pause last held it back.
    std::int64_t paused_us = 0;
    std::int64_t until_us = never_us;
    /// The end of the wait that the observer has heard of.
    std::int64_t told_us = 0;
    std::int64_t refused_us = 0;
    /// The digest of the state that the run with this token has left.
    std::uint32_t digest = 0;
    std::int64_t digest_of = 0;
    /// For a store without history: the last run here, and the end of its
    /// backoff.
    std::int64_t started = 0;
    moment rests_until = long_ago;
    /// The token of the last run that has failed here.
    std::int64_t failed = 0;
  };

  /// Gets null if there is no record, or if the list has failed.
  using on_row
    = std::function<void(const backend::row*, const backend::listing&)>;
  using read_queue = std::multimap<std::string, on_row>;

  std::int64_t store_now() const;

  /// `grant` is null unless we hold the lease.
  unit_facts facts_of(unit& x, const backend::row* record,
                      const internal::slot_asks* grant);

  void add_pool_facts(const unit& x, const entry& known, unit_facts& facts);

  run_rules rules() const;

  /// Whether it decides about all units, and not only those that have failed.
  bool needs_entries() const;

  /// Answers of the store may outlast the SLOT that they were meant for.
  bool is_at(const std::string& id, plan_stage stage) const;

  void step(const std::string& id, plan_event event);
  void look_at(const std::string& id, std::int64_t time_us);
  void wait(const std::string& id, std::int64_t until_us, bool is_watched);
  void look(const std::string& id);
  void take(unit& x, const backend::row* record);

  void read_next();
  void read_page(const std::shared_ptr<read_queue>& batch,
                 const std::shared_ptr<row_finder>& finder);

  // -- marks.cpp --------------------------------------------------------------

  /// Finds out whether the store would keep a mark. One that it drops would
  /// look like an attempt to its due rule.
  void probe_history();
  void end_probe();
  void acquire_for_marks();
  void write_mark(const token& tok, const prior& found);

  /// Has the record read again: at once, or with the next poll.
  void end_mark(const std::string& id, bool at_once);

  port& io_;
  dispatcher& permits_;
  settings how_;
  findings found_;
  moment outage_at_ = long_ago;
  /// The latest due time for which a unit is known to have begun.
  std::int64_t batch_us_ = 0;
  std::vector<std::function<void()>> repeats_;
  moment repeat_at_ = not_planned;
  std::map<std::string, entry> entries_;
  /// The waiting units by `until_us`, and those that are polled meanwhile.
  std::set<std::pair<std::int64_t, std::string>> alarms_;
  std::set<std::string> watched_;
  moment watch_at_ = long_ago;
  std::size_t rows_read_ = 0;
  /// Reads under a lease go first.
  read_queue checks_;
  read_queue looks_;
  bool is_reading_ = false;
  /// The units that need a mark.
  std::vector<std::string> unmarked_;
  std::size_t writing_ = 0;
  /// The store's clock less ours; absent before its first answer.
  std::optional<std::int64_t> skew_us_;
  int spoiled_probes_ = 0;
  bool has_probed_ = false;
  bool lacks_history_ = false;
  /// The store drops each run when the next begins.
  bool drops_history_ = false;
};

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/view_poller.hpp"
#include "leasehold/observer.hpp"
#include "leasehold/pool/next_run.hpp"
#include "leasehold/pool/pool_side.hpp"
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
    std::function<run_rules()> rules;
    /// Units may have to wait for their turn.
    bool has_queue;
    /// Called when `allows` has turned true.
    std::function<void(unit&)> admit;
    std::function<void()> on_missing_history;
  };

  /// Gets the start of a run, unless the veto has a code.
  using on_checked = std::function<void(veto, internal::slot_start)>;

  planner(port& io, pool_side& pool, settings how);

  /// Whether the unit may try its lease.
  bool allows(const unit& x);

  bool is_urgent(const unit& x) const;

  /// For an attempt that begins now.
  backend::due_rule rule_for(const unit& x) const;

  void check(const unit& x, const internal::slot_asks& grant, on_checked then);

  /// Nothing has vetoed its grant.
  void on_start(const unit& x);

  /// Returns whether the planner decides how long the unit rests.
  bool on_sleep(const unit& x, const internal::slot_sleeps& what);

  /// A wish holds the unit back. It is put on its schedule all the same.
  void on_barred(const unit& x);

  /// A trigger names the unit.
  void call(const unit& x);

  void forget(const unit& x);

  /// After each answer of the store.
  void note_time(std::int64_t now_us);

  void tick();

  /// On each tick, also after the pool has stopped: see `insist`.
  void repeat_calls();

  /// A pool that stops writes no more marks.
  bool is_stopping = false;

  /// Whether it holds leases, to write marks.
  bool is_busy() const {
    return writing_ > 0;
  }

private:
  enum class stage : std::uint8_t { unknown, reading, waiting, allowed };

  struct entry {
    stage at = stage::unknown;
    bool is_urgent = false;
    bool asks_store = false;
    /// A trigger has come since the record was read.
    bool is_called = false;
    backend::due_rule rule = {};
    std::int64_t until_us = never_us;
    /// The end of the wait that the observer has heard of.
    std::int64_t told_us = 0;
    std::int64_t refused_us = 0;
    /// The digest of the state that the run with this token has left.
    std::uint32_t state = 0;
    std::int64_t state_of = 0;
    /// For a store without history: the last run here, and the end of its
    /// backoff.
    std::int64_t started = 0;
    moment rests_until = long_ago;
  };

  /// Gets null if there is no record, or if the list has failed.
  using on_row
    = std::function<void(const backend::row*, const backend::listing&)>;
  using read_queue = std::multimap<std::string, on_row>;

  std::int64_t store_now() const;

  /// `grant` is null unless we hold the lease.
  unit_facts facts_of(unit& x, const backend::row* record,
                      const internal::slot_asks* grant);

  void enter(const std::string& id, stage at, std::int64_t until_us = never_us,
             bool is_watched = false);
  /// Has the record read before the next attempt.
  void doubt(const unit& x);
  void look(const std::string& id);
  void take(unit& x, const backend::row* record);

  /// Finds out whether the store would keep a mark. One that it drops would
  /// look like an attempt to its due rule.
  void probe_history();
  void end_probe();
  void acquire_for_marks();
  void write_mark(const token& tok, const prior& found);

  void read_next();
  void read_page(const std::shared_ptr<read_queue>& batch,
                 const std::shared_ptr<row_finder>& finder);

  /// A mark holds its unit without a LEASE, so this repeats its calls in an
  /// outage `until` then. For not_planned, only once an outcome is unknown.
  void insist(std::vector<backend::operation> ops, moment until,
              const port::on_outcomes& then);

  port& io_;
  pool_side& pool_;
  settings how_;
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

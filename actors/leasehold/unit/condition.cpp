// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/condition.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/unit/lateness.hpp"
#include "leasehold/unit/recovery.hpp"
#include "leasehold/unit/running_time.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

class condition_finder {
public:
  condition_finder(const unit_case& given, fleet::unit_report& report)
    : given_(given), unit_(given.unit), counts_(unit_.standing.counts),
      expected_(given.expected.value_or(expectation{})), report_(report),
      last_(unit_.runs.empty() ? nullptr : &unit_.runs.front()),
      is_held_(report.record && !given.before_idle
               && fleet::is_held(*report.record, to_us(given.now))) {
    // nop
  }

  void run() {
    if (is_retired()) {
      report_.condition = fleet::unit_condition::retired;
      return;
    }
    if (!is_anything_expected())
      return;
    is_failing_ = is_failing();
    find_start();
    find_wait();
    auto is_late = (is_overdue() || outlasted_) && !given_.is_paused;
    if (is_late)
      report_.longest_run = outlasted_.value_or(duration::zero());
    report_.due_us = to_us(is_late && !due_ ? waits_since_ : due_);
    report_.is_late = is_late || report_.is_stuck();
    report_.condition = condition();
    report_.holds_back_times = is_failing_ && holds_back_later_times(unit_);
  }

private:
  // -- what the unit does now -------------------------------------------------

  bool is_retired() const {
    return (report_.record && report_.record->exit == exit_mode::retired)
           || given_.before_idle == exit_mode::retired;
  }

  bool is_anything_expected() const {
    if (report_.is_removed)
      return false;
    auto is_place = last_ != nullptr && fleet::is_note_of_place(last_->note)
                    && given_.lister == nullptr;
    return is_held_ || (given_.expected && !is_place);
  }

  /// A lock of the unit's name holds the lease, but does none of its work.
  bool is_running() const {
    return is_held_ && (last_ == nullptr || !last_->note.is_lock);
  }

  /// Whether the unit is running, or has only just left its holder.
  bool is_under_way() const {
    if (is_running())
      return true;
    if (last_ == nullptr || last_->note.is_lock)
      return false;
    auto has_left = last_->ending == run_ending::stopped
                    || last_->ending == run_ending::handed_over;
    return has_left && last_->ended >= given_.now - least_lateness;
  }

  bool awaits_trigger() const {
    return given_.lister != nullptr && given_.lister->only_triggered;
  }

  // -- when it should run -----------------------------------------------------

  void find_start() {
    if (!awaits_trigger())
      start_ = expected_start_of(unit_, expected_);
    report_.awaits_place = awaits_place();
    if (is_under_way() && !is_failing_ && !awaits_trigger()) {
      start_ = start_while_held(unit_, expected_, start_);
      if (is_running() && last_ != nullptr && !last_->ended
          && is_limited_by_period(unit_, expected_))
        outlasted_ = outlasted_run(unit_, given_.now);
    }
    due_ = start_.at;
  }

  bool awaits_place() const {
    if (is_held_ || awaits_trigger() || start_.at > given_.now)
      return false;
    auto is_of_pool = !report_.is_unlisted
                      && (!report_.pool.empty() || given_.lister != nullptr);
    return is_of_pool && given_.of_pool != nullptr
           && !given_.of_pool->semaphore.empty();
  }

  void find_wait() {
    waits_since_ = waiting_since(unit_, expected_, start_.at, given_.now);
    // A unit that has never run is due since its pool has started.
    if (last_ == nullptr && given_.lister != nullptr && !start_.at
        && !awaits_trigger()) {
      due_ = time_if_set(given_.lister->started_us);
      waits_since_ = due_;
    }
  }

  /// Whether the unit has been without a holder for too long.
  bool has_waited() const {
    if (is_held_ || !waits_since_)
      return false;
    // Outside a pool, `late_after` is the time between successes, and no wait.
    auto is_by_hand = expected_.pool.empty() && !expected_.rerun
                      && !expected_.scheduled && stopped_run(unit_) != nullptr;
    auto interval = report_.awaits_place ? expected_.rerun : std::nullopt;
    return given_.now - *waits_since_
           > slack_of(is_by_hand ? expectation{} : expected_,
                      interval.value_or(duration::zero()));
  }

  bool is_overdue() const {
    if (report_.has_skipped && !is_running())
      return true;
    if (report_.is_misdated && (!report_.pool.empty() || start_.at))
      return true;
    if (start_.at)
      return given_.now - *start_.at > start_.slack;
    return report_.awaits_place && has_waited();
  }

  // -- what has gone wrong ----------------------------------------------------

  bool is_failing() const {
    if (!is_running() && counts_.failures > 1)
      return true;
    auto is_service = expected_.may_be_service() && !awaits_trigger();
    if (!failure_still_counts(unit_.runs, is_service, given_.now))
      return false;
    return !(is_under_way() && report_.record
             && has_recovered(unit_.runs, *report_.record));
  }

  /// A quarantine also shows while the failed run's lease is left to lapse, and
  /// during a run outside the pool, which has no failure counts.
  bool is_quarantined() const {
    if (!is_running())
      return counts_.is_quarantined;
    if (last_ == nullptr)
      return false;
    return last_->ending == run_ending::quarantined
           || (counts_.is_quarantined && !last_->standing);
  }

  bool is_given_up() const {
    if (!counts_.has_given_up)
      return false;
    if (expected_.scheduled || unit_.standing.due.owed)
      return true;
    return counts_.attempts == 0 && (is_failing_ || !is_running());
  }

  /// Whether the lease of the unit's last run has lapsed.
  bool has_lapsed() const {
    // A member that lists the unit has given its grant back only to run it
    // later.
    if (given_.before_idle ? given_.lister != nullptr : is_running())
      return false;
    // Uses of the record as a plain lock do not count.
    auto run = std::ranges::find_if(
      unit_.runs, [](const history_entry& x) { return !x.note.is_lock; });
    if (run != unit_.runs.begin())
      return run != unit_.runs.end() && run->was_unreleased()
             && !report_.is_lock;
    if (given_.before_idle)
      return given_.before_idle == exit_mode::expired;
    return report_.record && report_.record->exit == exit_mode::none;
  }

  fleet::unit_condition condition() const {
    using enum fleet::unit_condition;
    if (is_quarantined())
      return quarantined;
    if (is_given_up())
      return failed;
    if (given_.is_paused && !is_held_)
      return paused;
    if (is_failing_)
      return failing;
    if (has_lapsed() || (has_waited() && !report_.awaits_place))
      return uncovered;
    if (report_.is_late)
      return late;
    return is_held_ ? running : idle;
  }

  const unit_case& given_;
  const unit_evidence& unit_;
  const failure_counts& counts_;
  const expectation expected_;
  fleet::unit_report& report_;
  /// The newest entry of the history, or null.
  const history_entry* last_;
  const bool is_held_;
  bool is_failing_ = false;
  expected_start start_;
  /// The due time to report, which a new unit has even without `start_`.
  std::optional<store_time> due_;
  std::optional<store_time> waits_since_;
  /// Set if the present run seems to hang.
  std::optional<duration> outlasted_;
};

} // namespace

void decide_condition(const unit_case& given, fleet::unit_report& report) {
  condition_finder{given, report}.run();
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// The result of `plan_run` while it is worked out, and the steps that do so.
#pragma once

#include "leasehold/unit/next_run.hpp"

namespace leasehold::internal {

/// Whether a step has decided, so that the later steps are skipped.
enum class step_result : std::uint8_t { go_on, decided };

struct plan_draft {
  const run_rules& rules;
  const unit_facts& facts;
  /// The unit's standing as the run or the mark is to store it.
  internal::standing standing = facts.past.standing;
  next_run out = {};
  /// The time that the run or the mark is for, and the scheduled one after it.
  std::optional<store_time> due = {};
  std::optional<store_time> next = {};
  /// After this time no attempt begins for the schedule's present due time.
  std::optional<store_time> deadline = {};
  /// The last failure has used up the attempts.
  bool has_ended_round = false;

  /// Whether an operator wants a run, even if the unit is not due.
  bool is_forced() const {
    return facts.has_trigger || standing.is_triggered;
  }

  /// Whether less than `time` has passed since `from`.
  bool is_within(duration time, store_time from) const {
    return end_of_pause(from, time, facts.now) > facts.now;
  }

  /// The time that an operator has named for the next run. A trigger without a
  /// time repeats a named time that was given up, unless the unit `is_due`
  /// anyway.
  std::optional<store_time> named_time(bool is_due) const;

  /// The last run, with the detail and the due time that a crashed holder could
  /// not note.
  history_entry last_run() const;

  step_result aim_at_named_time(store_time time);

  step_result wait(std::optional<store_time> until, bool is_watched);

  /// Waits until the record or a trigger changes the decision.
  step_result wait_for_change() {
    return wait(std::nullopt, true);
  }

  step_result refuse(failure why);

  step_result write_mark(run_ending ending, std::string detail);

  /// Writes the mark that gives the unit up after the run `last`.
  step_result give_up(const history_entry& last);
};

// -- the steps for a pool, in their order -------------------------------------

/// Gives the unit up or quarantines it, if its failures call for that.
step_result apply_failure_policy(plan_draft& plan);

/// Chooses the due time of the next run, or waits for it, or skips it.
step_result follow_schedule(plan_draft& plan, const fleet::schedule& times);

/// Takes the place of `follow_schedule` in a pool without a schedule.
step_result follow_rerun(plan_draft& plan);

/// Holds a due unit back until the pool that it runs after is complete, and its
/// own pool has read its list.
step_result await_prerequisites(plan_draft& plan);

/// Starts a unit that is due, unless it backs off or is left to other members.
void start_or_back_off(plan_draft& plan);

// -- the steps for a call -----------------------------------------------------

/// Chooses the due time of the run, if it has one, or refuses the call.
step_result follow_call(plan_draft& plan, const run_spec& spec);

/// The part of `follow_call` for the option `every`.
step_result follow_offer(plan_draft& plan, const when::each_period& offer,
                         const unit_ledger& ledger);

/// Makes `due` the time that the call runs for.
step_result aim_call_at(plan_draft& plan, store_time due);

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/past.hpp"

#include "leasehold/backend/due.hpp"
#include "leasehold/fleet/records.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

/// Describes `run` as the predecessor of the next run, when marks lie between
/// the two. `kept` is the exit mode in the record. That is still the run's exit
/// mode, since marks preserve it, unless the lease of the run or of a mark has
/// lapsed.
prior predecessor(const history_entry& run, exit_mode kept) {
  if (kept == exit_mode::expired)
    kept = run.ending == run_ending::succeeded ? exit_mode::finished
           : run.ending == run_ending::retired ? exit_mode::retired
                                               : exit_mode::abandoned;
  return {std::nullopt, run.was_unreleased() ? exit_mode::expired : kept,
          run.holder_id,
          run.ending == run_ending::handed_over ? release_reason::handover
          : run.ending == run_ending::paused    ? release_reason::pause
          : run.ending == run_ending::stopped   ? release_reason::stop
                                                : release_reason::none};
}

/// Whether the standing must be taken from the record's last failure, which is
/// stored apart from the history (`is_detached`). That is so if no other entry
/// has one, as after a process has shortened the history, and no run has
/// succeeded since that failure.
bool needs_last_failure(std::span<const history_entry> entries,
                        const last_success& success) {
  return std::ranges::all_of(entries, [&](const history_entry& x) {
    return x.is_detached ? x.standing && success.ended <= x.updated
                         : !x.standing;
  });
}

void read_ledger(unit_past& past, const backend::row& record,
                 std::span<const history_entry> entries) {
  auto stored = decode_ledger(record.standing);
  auto x = stored;
  add_history(x, entries);
  if (record.state_bytes && !x.origin.is_finished)
    past.unfinished_since = x.origin.since;
  // A time is noted as dropped before its checkpoint is cleared.
  if (auto due = x.origin.due; due && past.unfinished_since)
    x.dropped.erase({*due, *due});
  past.is_ledger_outdated
    = stored.origin != state_origin{} || stored.done != x.done
      || stored.dropped != x.dropped || stored.horizon != x.horizon;
  if (record.history)
    past.ledger = std::move(x);
}

/// Replays a history into a `unit_past`, from its oldest entry on.
class history_replay {
public:
  history_replay(const backend::row& record, unit_past& past)
    : record_(record), success_(last_success_of(record)), past_(past) {
    // nop
  }

  void run(std::span<const history_entry> entries, store_time now) {
    auto takes_detached = needs_last_failure(entries, success_);
    for (const auto& x : entries) {
      // A run whose counts are final had failed before its lease was lost, so
      // that failure stays counted.
      if (x.ending == run_ending::lost && (!x.standing || x.standing->is_open))
        losses_.push_back(&x);
      if (x.is_detached ? takes_detached : x.ended || x.standing)
        add(x);
    }
    // A millisecond allows for rounding between clocks, since the next run
    // starts exactly when the checkpoint is spent.
    if (spent_ && spent_ <= now + std::chrono::milliseconds{1}) {
      past_.has_spent_state = true;
      past_.round_ended = later_of(past_.round_ended, spent_);
    }
  }

private:
  void add(const history_entry& x) {
    if (x.ended && !x.is_detached)
      ++past_.ended_entries;
    past_.seen = x.seen;
    past_.newest = x.number;
    if (x.standing) {
      past_.standing = *x.standing;
      take_back_losses(x.is_mark());
    }
    auto names_pool = x.ending == run_ending::scheduled && !x.note.pool.empty();
    if (names_pool || x.ending == run_ending::removed)
      past_.pool = x.note.pool;
    note_list(x, names_pool);
    if (x.is_mark())
      add_mark(x);
    else
      add_run(x);
    note_end_of_round(x);
  }

  void note_list(const history_entry& x, bool names_pool) {
    auto& off = past_.off_list;
    if (x.ending == run_ending::removed)
      off = {off ? off->first : x.began, store_time::max()};
    else if (x.due && !x.is_mark())
      off.reset();
    else if (off && names_pool)
      off->last = std::min(off->last, x.began);
  }

  /// Takes the losses out of the failure counts. Each of them seemed to have
  /// crashed, and later entries counted it so, before its holder reported that
  /// it had only lost its lease.
  void take_back_losses(bool is_at_mark) {
    for (const auto* lost : losses_) {
      if (!uncount_crash(past_.standing, *lost))
        continue;
      auto is_last = past_.last && past_.last->number == lost->number;
      if (is_at_mark && is_last && lost->standing)
        past_.standing.is_triggered = lost->standing->is_triggered;
    }
  }

  void add_run(const history_entry& run) {
    auto& last = past_.last;
    if (auto time = run.scheduled(); time && time->next > time->due)
      past_.interval = time->interval();
    if (run.note.is_afresh && !run.standing)
      catch_up_due_time(past_, run.began);
    if (count_run(past_.standing, run)) {
      past_.failed = if_set(run.updated);
      past_.failed_on.push_back(run.holder_id);
    } else {
      end_backoff();
    }
    if (run.ending == run_ending::crashed)
      past_.crashed = run.ended;
    if (may_have_begun(run, last ? last->state_bytes : 0)) {
      past_.has_spent_state = false;
      spent_.reset();
    }
    if (is_success(run.ending)) {
      // With `history=off`, later runs leave no entries, so the record may know
      // of a later success than this one.
      past_.has_spent_state = run.ending == run_ending::succeeded
                              && run.state_bytes != 0
                              && run.is_not_before(success_.began);
      if (last && is_failure(last->ending) && last->holder_id != run.holder_id)
        past_.succeeded_elsewhere = last->number;
    }
    past_.found.reset();
    last = run;
  }

  void add_mark(const history_entry& mark) {
    if (!past_.last) {
      if (!success_.began && !record_.state_bytes)
        past_.found.emplace();
      return;
    }
    past_.found = predecessor(*past_.last, record_.previous_exit);
    if (mark.ending == run_ending::reset
        || mark.ending == run_ending::cancelled)
      end_backoff();
  }

  void end_backoff() {
    past_.failed.reset();
    past_.failed_on.clear();
  }

  void note_end_of_round(const history_entry& x) {
    const auto& counts = past_.standing.counts;
    if (x.ending == run_ending::skipped) {
      past_.has_spent_state = true;
      past_.round_ended = if_set(x.began);
      // The skips of versions before 0.6 keep the attempts.
      if (counts.attempts != 0)
        turn_to(past_.standing, past_.standing.due.owed);
    }
    // A checkpoint that an operator has corrected is meant for the next run,
    // even if it was spent before.
    if (x.ending == run_ending::corrected && spent_ <= x.seen)
      spent_.reset();
    if (!past_.failed || !x.rerun || !counts.has_given_up)
      return;
    // A pool that has given up starts the work anew after `rerun`. That does
    // not apply to a quarantined unit with attempts left and a short `rerun`,
    // whose next run is still a retry.
    if (counts.attempts == 0
        || (counts.is_quarantined && x.rerun >= std::chrono::minutes{1}))
      spent_ = *past_.failed + *x.rerun;
  }

  const backend::row& record_;
  const last_success success_;
  unit_past& past_;
  std::vector<const history_entry*> losses_;
  /// From when the checkpoint is outdated, because `rerun` will have passed
  /// after the unit was given up.
  std::optional<store_time> spent_;
};

} // namespace

backend::list_query past_query(std::string_view work_id) {
  auto query = fleet::holder_query(work_id);
  query.with_history = true;
  return query;
}

unit_past past_of(const backend::row& record, store_time now) {
  unit_past past;
  auto entries = history_of(record, now);
  std::ranges::reverse(entries);
  read_ledger(past, record, entries);
  history_replay{record, past}.run(entries, now);
  return past;
}

bool catch_up_due_time(unit_past& past, store_time now) {
  auto& x = past.standing;
  if (!x.due.owed || x.due.owed > now)
    return false;
  auto due = *x.due.owed;
  if (past.interval)
    due = now - (now - due) % *past.interval;
  if (due <= x.due.tried)
    return false;
  set_tried_time(x, due);
  x.due.is_named = false;
  return true;
}

bool awaits_first_run(const backend::row& record, store_time now) {
  return shown_history_of(record, now).empty()
         && !history_of(record, now).empty();
}

bool has_unsaved_quarantine(const backend::row& record, store_time now) {
  auto entries = history_of(record, now);
  if (entries.empty() || record.exit == exit_mode::none)
    return false;
  const auto& newest = entries.front();
  return newest.number == record.number
         && (newest.ending == run_ending::quarantined
             || newest.ending == run_ending::gave_up);
}

unit_ledger ledger_of(const backend::row& record, const prior& found,
                      store_time now) {
  auto x = past_of(record, now).ledger.value_or(unit_ledger{});
  if (record.state_bytes && is_success(found.exit, found.reason))
    x.origin.is_finished = true;
  return x;
}

backend::operation release_with_history_mark(const token& tok, exit_mode found,
                                             const run_note& note,
                                             const unit_ledger& ledger) {
  // The release gets a reason, so that it counts as neither a success nor a
  // failure.
  return backend::operation::release(
    tok, is_declarable(found) ? found : exit_mode::abandoned,
    {.reason = release_reason::stop,
     .note = encode_note(note),
     .standing = ledger == unit_ledger{} ? "" : encode_ledger(ledger)});
}

} // namespace leasehold::internal

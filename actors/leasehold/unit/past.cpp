// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/past.hpp"

#include "leasehold/backend/due.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/schedule/due_text.hpp"

#include <algorithm>

namespace leasehold::fleet {

namespace {

/// Describes `run` as the predecessor of the next run, when history marks
/// (entries without a run) lie between the two. `kept` is the exit mode in the
/// record. That is still the run's exit mode, since marks preserve it, unless
/// the lease of the run or of a mark has lapsed.
prior predecessor(const run_record& run, exit_mode kept) {
  if (kept == exit_mode::expired)
    kept = run.ending == run_ending::succeeded ? exit_mode::finished
           : run.ending == run_ending::retired ? exit_mode::retired
                                               : exit_mode::abandoned;
  return {std::nullopt, was_unreleased(run) ? exit_mode::expired : kept,
          run.holder_id,
          run.ending == run_ending::handed_over ? release_reason::handover
          : run.ending == run_ending::paused    ? release_reason::pause
          : run.ending == run_ending::stopped   ? release_reason::stop
                                                : release_reason::none};
}

/// Whether the failure counts must be taken from the record's last failure,
/// which is stored apart from the history (`is_detached`). That is so if no
/// other entry has counts, as after a process has shortened the history, and no
/// run has succeeded since that failure.
bool needs_last_failure(const std::vector<run_record>& lines,
                        const backend::row& record) {
  return std::ranges::all_of(lines, [&](const run_record& x) {
    return x.is_detached ? x.note.standing
                             && record.details.success_ended_us <= x.updated_us
                         : !x.note.standing;
  });
}

/// Takes the runs in `losses` out of the failure counts. Each of them seemed to
/// have crashed, and later history entries counted it so, before its holder
/// reported that it had only lost its lease.
void take_back_losses(unit_past& past, const std::vector<run_record>& losses,
                      bool is_at_mark) {
  for (auto& lost : losses)
    if (uncount_crash(past.standing, lost) && lost.note.standing && is_at_mark
        && past.last && past.last->number == lost.number)
      past.standing.is_triggered = lost.note.standing->is_triggered;
}

void add_run(unit_past& past, const run_record& run,
             const backend::row& record) {
  if (run.note.next_us > run.note.due_us)
    past.interval_us = run.note.next_us - run.note.due_us;
  if (run.note.is_afresh && !run.note.standing)
    catch_up_due_time(past, run.began_us);
  auto has_failed = count_run(past.standing, run);
  if (has_failed)
    past.failed_on.push_back(run.holder_id);
  else
    past.failed_on.clear();
  past.failed_us = has_failed ? run.updated_us : 0;
  if (run.ending == run_ending::crashed)
    past.crashed_us = run.ended_us;
  if (may_have_begun(run, past.last ? past.last->state_bytes : 0)) {
    past.has_spent_state = false;
    past.spent_us = 0;
  }
  if (is_success(run.ending)) {
    // With `history=off`, later runs leave no entries, so the record may know
    // of a later success than this one.
    auto is_last_success
      = record.details.success_began_us < run.ended_us + 1000;
    past.has_spent_state = run.ending == run_ending::succeeded
                           && run.state_bytes != 0 && is_last_success;
    if (past.last && is_failure(past.last->ending)
        && past.last->holder_id != run.holder_id)
      past.succeeded_elsewhere = past.last->number;
  }
  past.found.reset();
}

void note_end_of_round(unit_past& past, const run_record& line) {
  auto& x = past.standing;
  auto rerun = line.note.rerun;
  if (line.ending == run_ending::skipped) {
    past.has_spent_state = true;
    past.round_us = line.began_us;
  }
  // The skips of versions before 0.6 keep the attempts.
  if (line.ending == run_ending::skipped && x.attempts != 0)
    turn_to(x, x.owed_us);
  // A checkpoint that an operator has corrected is meant for the next run. So
  // clear `spent_us`, the time from which the checkpoint counts as outdated, if
  // that time had already come.
  if (line.ending == run_ending::corrected && past.spent_us <= line.seen_us)
    past.spent_us = 0;
  // If the pool has given up retrying, it starts the work anew after the delay
  // `rerun`, so the checkpoint is outdated from then on (`spent_us`). That does
  // not apply to a quarantined unit with attempts left and a short `rerun`,
  // whose next run is still a retry.
  if (past.failed_us != 0 && rerun.count() != 0 && x.has_given_up
      && (x.attempts == 0
          || (x.is_quarantined && rerun >= std::chrono::minutes{1})))
    past.spent_us = past.failed_us + rerun.count();
}

void read_ledger(unit_past& past, const backend::row& record,
                 std::span<const run_record> lines) {
  auto stored = decode_ledger(record.standing);
  auto x = stored;
  add_history(x, lines);
  if (record.state_bytes && !x.origin.is_finished)
    past.unfinished_us = x.origin.since_us;
  past.is_ledger_outdated = stored.origin != state_origin{}
                            || stored.done != x.done
                            || stored.horizon_us != x.horizon_us;
  if (record.history)
    past.ledger = std::move(x);
}

} // namespace

unit_past past_of(const backend::row& record, std::int64_t now_us) {
  unit_past past;
  auto lines = internal::lines_of(record, now_us);
  std::ranges::reverse(lines);
  read_ledger(past, record, lines);
  auto success_us = record.details.success_began_us;
  std::vector<run_record> losses;
  for (auto& run : lines) {
    // A run whose counts are final (not `is_open`) had failed before its lease
    // was lost, so that failure stays counted.
    if (run.ending == run_ending::lost
        && (!run.note.standing || run.note.standing->is_open))
      losses.push_back(run);
    if (run.is_detached ? !needs_last_failure(lines, record)
                        : run.ended_us == 0 && !run.note.standing)
      continue;
    past.lines += run.ended_us != 0 && !run.is_detached ? 1u : 0u;
    past.seen_us = run.seen_us;
    past.newest = run.number;
    if (run.note.standing) {
      past.standing = *run.note.standing;
      take_back_losses(past, losses, internal::is_mark(run.ending));
    }
    if ((run.ending == run_ending::scheduled && !run.note.pool.empty())
        || run.ending == run_ending::removed)
      past.pool = run.note.pool;
    if (!internal::is_mark(run.ending)) {
      add_run(past, run, record);
    } else if (past.last) {
      past.found = predecessor(*past.last, record.previous_exit);
      if (run.ending == run_ending::reset
          || run.ending == run_ending::cancelled) {
        past.failed_us = 0;
        past.failed_on.clear();
      }
    } else if (success_us == 0 && !record.state_bytes) {
      past.found.emplace();
    }
    note_end_of_round(past, run);
    if (!internal::is_mark(run.ending))
      past.last = std::move(run);
  }
  // The checkpoint counts as outdated from `spent_us` on. Allow a millisecond
  // for rounding between clocks, since the next run starts exactly then.
  if (past.spent_us != 0 && past.spent_us <= now_us + 1000) {
    past.has_spent_state = true;
    past.round_us = std::max(past.round_us, past.spent_us);
  }
  return past;
}

bool catch_up_due_time(unit_past& past, std::int64_t now_us) {
  auto& x = past.standing;
  auto due_us = x.owed_us;
  if (due_us != 0 && due_us < now_us && past.interval_us != 0)
    due_us = now_us - (now_us - due_us) % past.interval_us;
  if (due_us > now_us || due_us <= x.tried_us)
    return false;
  set_tried_time(x, due_us);
  x.is_named = false;
  return true;
}

veto refuse_if_done(const backend::row& record, const unit_past& past,
                    std::int64_t due_us, std::int64_t now_us) {
  auto title = internal::printable(record.work_id);
  auto time = internal::due_text(due_us);
  // Midnight in UTC stands for a date, in whichever zone.
  if (internal::is_midnight(due_us))
    time.resize(time.find('T'));
  const auto* again = "use run --again, or `again` in code";
  if (!past.ledger)
    return {
      ec::invalid_argument,
      "a due time needs the past runs of " + title
        + ", which this store does not keep; use a table of leasehold's own"};
  if (past.ledger->has_forgotten(due_us))
    return {ec::invalid_argument,
            "the record of " + title + " no longer knows whether " + time
              + " has succeeded; to run it all the same, " + again};
  if (!past.ledger->done.contains(due_us))
    return {};
  auto runs = runs_of(record, now_us);
  auto run = std::ranges::find_if(runs, [due_us](const run_record& x) {
    return is_success(x.ending) && x.note.due_us == due_us;
  });
  return {
    ec::not_due,
    title + " has already succeeded for " + time
      + (run == runs.end() ? "" : ", on " + internal::printable(run->holder_id))
      + "; to repeat it, " + again};
}

bool awaits_first_run(const backend::row& record, std::int64_t now_us) {
  return runs_of(record, now_us).empty()
         && !internal::lines_of(record, now_us).empty();
}

backend::list_query past_query(std::string_view work_id) {
  auto query = holder_query(work_id);
  query.with_history = true;
  return query;
}

unit_ledger ledger_of(const backend::row& record, const prior& found,
                      std::int64_t now_us) {
  auto x = past_of(record, now_us).ledger.value_or(unit_ledger{});
  x.origin.is_finished
    |= record.state_bytes && internal::is_success(found.exit, found.reason);
  return x;
}

backend::operation release_with_history_mark(const token& tok, exit_mode found,
                                             const run_note& note,
                                             const unit_ledger& ledger) {
  // The release gets a reason, so that it counts as neither a success nor a
  // failure.
  return backend::operation::release(
    tok, internal::is_declarable(found) ? found : exit_mode::abandoned,
    {.reason = release_reason::stop,
     .note = internal::encode_note(note),
     .standing = ledger == unit_ledger{} ? "" : encode_ledger(ledger)});
}

bool was_unreleased(const run_record& run) {
  return run.ended_us > run.seen_us || run.ending == run_ending::crashed
         || run.ending == run_ending::broken;
}

} // namespace leasehold::fleet

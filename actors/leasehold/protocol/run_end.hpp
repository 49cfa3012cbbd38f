// SPDX-License-Identifier: Apache-2.0
//
// What the end of a run means. These are pure functions, so that every case can
// be tested without an actor.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/error.hpp"
#include "leasehold/exit_mode.hpp"
#include "leasehold/protocol/private_messages.hpp"
#include "leasehold/run_note.hpp"
#include "leasehold/spec/run_spec.hpp"
#include "leasehold/work_result.hpp"

namespace leasehold::internal {

/// Who gave the result of a run.
enum class result_source : std::uint8_t {
  /// The worker or one of its children has reported the result.
  work,
  /// The worker has ended without a result, so its exit reason decides.
  exit,
  /// The work never began.
  nobody,
};

/// All that is known of the end of a run.
struct run_facts {
  // -- the result: see work_result --------------------------------------------

  ec work = ec::none;
  bool has_state = false;
  exit_mode declared = exit_mode::none;
  release_reason reason = release_reason::none;
  /// The work has itself said how it ended, in work_result::note.ending. The
  /// run then does not count as a failure.
  bool has_ending = false;
  /// The final state is empty, so storing it would clear the checkpoint.
  bool clears_state = false;
  /// See run_note::is_unstarted.
  bool is_unstarted = false;
  result_source source = result_source::work;
  /// The work has reported a success, but leasehold had to end a child of the
  /// worker, or a background process, that was still at work.
  bool is_cut_short = false;
  /// The error of the last checkpoint that the work has tried to store.
  ec unstored = ec::none;
  /// `work_failed` if the work's last `checkpoint_in` was not committed, or the
  /// error that has kept the SLOT from finding out.
  ec uncommitted = ec::none;
  /// Something of the work may run although its actors have ended.
  bool may_have_remains = false;

  // -- why the hold ended -----------------------------------------------------

  /// Why the work was asked to stop, if that was no fault of its own.
  release_reason stop = release_reason::none;
  /// The run was to stop at once, without a grace period.
  bool is_hurried = false;
  /// `paused` or `handover` if one of those has interrupted the work.
  ec veto = ec::none;
  /// The work was asked to stop because of its time limit.
  bool is_overdue = false;
  /// The work was asked to stop for lack of progress. The run then fails, even
  /// if the work reports a success.
  bool is_stalled = false;
  /// The HOLD (the actor that lives while the lease is kept) ended before the
  /// run did, although the lease was not lost.
  bool is_dropped = false;
  /// Why the lease was lost: `fenced`, `lease_window_exhausted`, or `cancelled`
  /// if the LEASE has ended. `none` if it was not lost.
  ec lost = ec::none;
  /// The second code of that loss.
  ec lost_also = ec::none;
  /// The history already says why the lease lapses, and that entry must stay.
  bool is_in_history = false;

  // -- the rules of this run --------------------------------------------------

  run_owner owner = run_owner::service;
  /// These two are those of the run_spec.
  bool has_schedule = false;
  bool is_afresh = false;
  /// Work that retires is released as finished, which no sweep deletes.
  bool never_retires = false;
  /// The unit was retired before this run.
  bool was_retired = false;

  // -- the answers of the store, once it has given them -----------------------

  std::optional<ec> stored = {};
  std::optional<ec> released = {};
};

/// The facts that follow from a work_result alone.
run_facts facts_in(const work_result& result);

/// The outcome of a run. Calls that the store has not answered yet are assumed
/// to succeed.
struct run_verdict {
  /// What the work has achieved, which may be less than it has reported.
  ec work = ec::none;
  /// The run has failed because of its time limit or its lack of progress.
  bool is_overdue = false;
  /// The worker has ended by itself, and has reported no result.
  bool lacks_result = false;
  /// The run has failed because of run_facts::uncommitted.
  bool is_uncommitted = false;
  /// No further attempt will help, at least for this due time.
  bool is_permanent = false;
  /// Something of the work may still run, so its leases have to lapse.
  bool may_go_on = false;

  /// The final state must be stored next.
  bool stores_state = false;
  /// The exit mode for the release after that; `none` means no release.
  exit_mode release = exit_mode::none;
  release_reason reason = release_reason::none;

  /// The code that the caller gets. `none` means that the work did not fail,
  /// and that its state and its release are stored.
  ec result = ec::none;
  /// The second code of `result`.
  ec also = ec::none;
  /// `fenced` or `lease_window_exhausted` if the lease was lost.
  ec lost = ec::none;
  /// The run has made way for a pause or a handover, which `result` names.
  bool has_obeyed = false;
  /// The exit that the store has confirmed.
  exit_mode recorded = exit_mode::none;
  /// Whether the run counts as a success, as a failure, or as neither.
  run_tally tally = run_tally::none;
};

/// Decides what the end of a run means; no other code does. A token that the
/// store has rejected (`fenced`) has priority, then a lease that was not
/// renewed in time, then the work's own result. After a loss of the lease, no
/// state is stored, and the lease is released only if the work has declared an
/// exit: otherwise the successor must find `expired`. After a stop, a run is a
/// success only if it retires or declares its exit, and is abandoned otherwise.
/// After a loss, it never is. A success that is denied clears no checkpoint.
run_verdict verdict_on(const run_facts& facts);

/// Success and retirement are the two ways in which work does not fail.
inline bool did_not_fail(ec work) {
  return work == ec::none || work == ec::retire;
}

/// Whether `code` says that the lease itself was lost.
bool is_loss(ec code);

/// Returns the history note for a lease that lapses although its holder has not
/// crashed. `why` is `fenced`, `lease_window_exhausted`, or the error of the
/// release. The note is `last` with the ending `lost`; if `last` has an ending
/// already, it is returned unchanged.
run_note loss_note(ec why, run_note last = {});

/// The exit mode for the release of a lease that was granted but not used. It
/// is the exit that was found, so that finished or retired work does not look
/// like a partial run. It is `abandoned` if a release cannot declare that exit.
exit_mode unused_exit(exit_mode found);

/// The result for a lease that is released before its work began.
work_result unused_result(exit_mode found);

/// Gives back a lease that was granted and not used. If there was no record
/// before, there is none after it.
backend::operation undo(const token& tok, exit_mode found);

/// Whether the answer `got` to a release shows that this holder's lease has
/// ended. If not, the release may still be on its way and end the lease at any
/// time.
bool is_released(ec got);

/// Whether the record in `found`, which has a newer grant, shows that `release`
/// took effect before that grant.
bool shows_release(const backend::listing& found,
                   const backend::operation& release);

enum class next_step {
  /// Success: pause for `rerun`, then run again.
  rerun,
  /// Lost to a successor: acquire again at once.
  again,
  /// Failure: report it, pause for `backoff`, then run again.
  backoff,
  /// The slot is done for good.
  retire,
  /// No run will help: the slot ends.
  die,
};

/// What a pool's slot does after a run with this result. `recorded` is the
/// exit that was stored, none if none was.
next_step after_run(ec result, exit_mode recorded);

} // namespace leasehold::internal

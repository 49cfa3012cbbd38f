// SPDX-License-Identifier: Apache-2.0
//
// What the end of a run means. Decisions only: plain values in, plain values
// out, so that every row can be tested without an actor.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/error.hpp"
#include "leasehold/exit_mode.hpp"
#include "leasehold/protocol/private_messages.hpp"
#include "leasehold/run_note.hpp"
#include "leasehold/work_result.hpp"

namespace leasehold::internal {

/// Who gave the result of a run.
enum class result_source : std::uint8_t {
  /// The worker or one of its children has reported it.
  work,
  /// The worker has ended without one, so it follows from its exit reason.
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
  /// Its note says how the run has ended.
  bool has_ending = false;
  result_source source = result_source::work;
  /// A child has not handled all that was sent to it.
  bool is_cut_short = false;

  // -- why the hold ended -----------------------------------------------------

  /// Why the work was asked to stop, if that was no fault of its own.
  release_reason stop = release_reason::none;
  /// It was asked to stop for its time limit.
  bool is_overdue = false;
  /// It was asked to stop for lack of progress, which no result makes good.
  bool is_stalled = false;
  /// The HOLD ended before the run did, without a loss.
  bool is_dropped = false;
  /// fenced, lease_window_exhausted, or cancelled if the LEASE has ended.
  ec lost = ec::none;

  // -- the rules of this run --------------------------------------------------

  bool afresh = false;
  /// Nothing of the work runs any more, even if it threw.
  bool releases_thrower = false;

  // -- the answers of the store, once it has given them -----------------------

  std::optional<ec> stored = {};
  std::optional<ec> released = {};
};

/// The facts that a result states by itself.
run_facts facts_in(const work_result& result);

/// What a run amounts to, if the store confirms all that it has not answered.
struct run_verdict {
  /// What the work has achieved, which may be less than it said.
  ec work = ec::none;
  /// Its time limit, or its lack of progress, has made it fail.
  bool is_overdue = false;

  /// Its final state must be stored next.
  bool stores_state = false;
  /// Then the lease is released with this exit; none = leave it alone.
  exit_mode release = exit_mode::none;
  release_reason reason = release_reason::none;

  /// What the caller is told; none = the work did not fail, and all is stored.
  ec result = ec::none;
  /// The exit that the store has confirmed.
  exit_mode recorded = exit_mode::none;
  /// Whether the run counts as a success, as a failure, or as neither.
  run_tally tally = run_tally::none;
};

/// The one place that decides what the end of a run means. Fenced comes first,
/// then a lost window, then what the work said. What is lost is not stored, and
/// is released only with a declared exit: otherwise the successor must read
/// `expired`. After a stop, only work that retires or declares its exit is a
/// success, and after a loss none is.
run_verdict verdict_on(const run_facts& facts);

/// Success and retirement are the two ways in which work does not fail.
inline bool did_not_fail(ec work) {
  return work == ec::none || work == ec::retire;
}

/// Whether `code` says that the lease itself was lost.
bool is_loss(ec code);

/// Tells the history that the holder of a lapsed lease has not crashed. `why`
/// is `fenced`, `lease_window_exhausted`, or how its release failed. Keeps what
/// the `last` note says, including an ending.
run_note loss_note(ec why, run_note last = {});

/// What to declare for a lease that was granted but not used: the exit that was
/// found, so that work that was finished or retired does not read as a partial
/// run; abandoned if that cannot be declared.
exit_mode unused_exit(exit_mode found);

/// Gives back a lease that was granted and not used. If there was no record
/// before, there is none after it.
backend::operation undo(const token& tok, exit_mode found);

/// Whether a release that was answered with `got` is over. If not, it may still
/// be on its way and end the lease at any time.
bool is_released(ec got);

/// Whether a record that has passed to another grant shows that `release` had
/// taken effect before.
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

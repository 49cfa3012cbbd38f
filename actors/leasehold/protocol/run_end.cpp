// SPDX-License-Identifier: Apache-2.0
#include "leasehold/protocol/run_end.hpp"

#include "leasehold/backend/due.hpp"
#include "leasehold/run_history.hpp"

namespace leasehold::internal {

namespace {

/// On a schedule, a permanent failure ends only the attempts for this due time.
/// The unit runs again at the next one.
ec permanent_failure(const run_facts& x) {
  return x.has_schedule ? ec::work_failed : ec::work_permanent;
}

/// Sets `work`, `is_overdue`, `lacks_result` and `reason` of the verdict.
/// Returns the exit that the work has declared if that is valid, and otherwise
/// `none`.
exit_mode judge_work(const run_facts& x, run_verdict& out) {
  out.work = x.work == ec::work_permanent ? permanent_failure(x) : x.work;
  out.reason = x.reason;
  auto declared = is_declarable(x.declared) ? x.declared : exit_mode::none;
  auto is_foreign = x.owner == run_owner::foreign;
  auto is_spoilt = (x.is_cut_short || x.is_stalled) && did_not_fail(x.work);
  if (is_spoilt)
    out.work = ec::work_failed;
  if ((is_spoilt || (is_foreign && x.is_overdue))
      && is_success(declared, x.reason))
    declared = exit_mode::none;
  // Work that retires is complete, even if it was asked to stop. Work that
  // declares its exit also gives its own release reason.
  if (out.work == ec::retire || declared != exit_mode::none)
    return declared;
  if (x.is_overdue || x.is_stalled) {
    out.is_overdue = true;
    out.reason = release_reason::none;
    if (out.work != ec::work_threw && !is_loss(out.work))
      out.work = ec::work_failed;
    return declared;
  }
  // If an immediate stop has kept the worker's children from handling their
  // last messages, the run counts as stopped and not as failed.
  if (out.reason == release_reason::none && x.is_cut_short && x.is_hurried)
    out.reason = release_reason::stop;
  // Foreign work names a pause or a handover in its result if it has read one.
  if (out.reason == release_reason::none
      && (!is_foreign || x.stop == release_reason::stop))
    out.reason = x.stop;
  // If the HOLD (the actor that lives while the lease is kept) ends although
  // the lease is not lost, a worker function is asked to stop, and a worker
  // actor quits normally. In both cases the work was cut short, so the run must
  // not count as a success.
  if (x.is_dropped && out.work == ec::none) {
    if (out.reason == release_reason::none)
      out.reason = release_reason::stop;
    if (x.source == result_source::exit)
      out.work = ec::cancelled;
  }
  // Nothing tells whether a worker without a result has done its work. If it
  // has, each further attempt would repeat that work, so the failure is final.
  auto has_ended_unasked
    = out.reason == release_reason::none && x.lost == ec::none;
  if (x.source == result_source::exit && out.work == ec::none
      && has_ended_unasked && x.owner != run_owner::host) {
    out.lacks_result = true;
    out.work = permanent_failure(x);
  }
  return declared;
}

/// Sets `stores_state`, `release` and `result` for a lease that is still held.
void judge_held(const run_facts& x, exit_mode declared, run_verdict& out) {
  out.result = did_not_fail(out.work) ? ec::none : out.work;
  if (out.work == ec::work_threw) {
    out.release = out.may_go_on ? exit_mode::none : exit_mode::abandoned;
    return;
  }
  // With `afresh`, not even a singleton that was stopped is `finished`. Some
  // stores keep no release reasons, so the successor would clear the state.
  auto is_stopped = out.reason != release_reason::none
                    && (x.owner != run_owner::host || x.is_afresh);
  out.release = declared != exit_mode::none           ? declared
                : out.work == ec::none && !is_stopped ? exit_mode::finished
                : out.work == ec::retire              ? exit_mode::retired
                                                      : exit_mode::abandoned;
  if (out.release == exit_mode::retired && x.never_retires)
    out.release = exit_mode::finished;
  // The final state is not stored either, or the next run would skip the work
  // of the transaction.
  if (x.uncommitted != ec::none && is_success(out.release, out.reason)) {
    out.is_uncommitted = true;
    out.work = ec::work_failed;
    out.release = exit_mode::abandoned;
    out.result = x.uncommitted;
    return;
  }
  if (x.unstored != ec::none && !x.has_state && x.owner != run_owner::host
      && is_success(out.release, out.reason)) {
    out.work = ec::work_failed;
    out.release = exit_mode::abandoned;
    out.result = x.unstored;
  }
  auto is_denied = did_not_fail(x.work) && declared == exit_mode::none
                   && out.release == exit_mode::abandoned;
  if (is_denied && out.result == ec::none
      && (x.owner == run_owner::caller || x.owner == run_owner::foreign))
    out.result = ec::cancelled;
  // The work will run again, and would repeat all steps without its checkpoint.
  if (!x.has_state || (x.is_cut_short && did_not_fail(x.work))
      || (x.clears_state && is_denied))
    return;
  // The release of a success clears the checkpoint itself, so that no crash can
  // come between the two.
  if (x.clears_state && is_success(out.release, out.reason))
    return;
  out.stores_state = !x.stored;
  if (auto got = x.stored.value_or(ec::none); got != ec::none) {
    out.release = got == ec::fenced ? exit_mode::none : exit_mode::abandoned;
    if (got == ec::fenced || out.result == ec::none)
      out.result = got;
  }
}

/// Sets `release` and `result` for a lease that is lost.
void judge_lost(const run_facts& x, exit_mode declared, run_verdict& out) {
  // Work that threw, or had to be killed, gave no result of its own.
  auto has_thrown = out.work == ec::work_threw;
  out.result = out.work == ec::none || has_thrown ? x.lost : out.work;
  if (!has_thrown && x.source != result_source::nobody && !x.is_in_history)
    out.release
      = is_success(declared, out.reason) ? exit_mode::abandoned : declared;
}

run_tally tally_of(const run_facts& x, exit_mode declared,
                   const run_verdict& out) {
  if (x.lost != ec::none || is_loss(out.result)
      || out.reason != release_reason::none)
    return run_tally::none;
  if (did_not_fail(out.work))
    return out.result == ec::none && is_success(out.release, out.reason)
             ? run_tally::succeeded
             : run_tally::none;
  if (x.has_ending || is_success(declared, out.reason))
    return run_tally::none;
  return x.is_unstarted ? run_tally::unstarted : run_tally::failed;
}

/// Sets `has_obeyed`, `lost` and `also`, and the `result` of a run that obeyed.
void judge_report(const run_facts& x, run_verdict& out) {
  out.has_obeyed = x.veto != ec::none && out.recorded != exit_mode::none
                   && x.lost == ec::none && out.work != ec::retire
                   && out.result != ec::work_permanent
                   && out.tally != run_tally::succeeded;
  if (out.has_obeyed)
    out.result = x.veto;
  if (out.result == ec::fenced)
    out.lost = ec::fenced;
  else if (is_loss(x.lost))
    out.lost = x.lost;
  if (out.result == x.lost)
    out.also = x.lost_also;
  else if (out.is_overdue && x.is_overdue)
    out.also = ec::deadline_exceeded;
  else if (out.result != out.lost)
    out.also = out.lost;
}

} // namespace

run_facts facts_in(const work_result& result) {
  return {.work = result.code,
          .has_state = result.state.has_value(),
          .declared = result.exit,
          .reason = result.reason,
          .has_ending = result.note.ending != run_ending::running,
          .clears_state = result.state && result.state->empty(),
          .is_unstarted = result.note.is_unstarted};
}

run_verdict verdict_on(const run_facts& facts) {
  run_verdict out;
  auto declared = judge_work(facts, out);
  out.is_permanent
    = (facts.work == ec::work_permanent && !out.is_overdue) || out.lacks_result;
  out.may_go_on = out.work == ec::work_threw && facts.may_have_remains;
  if (facts.work == ec::fenced || facts.lost == ec::fenced)
    out.result = ec::fenced;
  else if (facts.lost != ec::none)
    judge_lost(facts, declared, out);
  else
    judge_held(facts, declared, out);
  if (facts.released && out.release != exit_mode::none) {
    if (facts.released == ec::none)
      out.recorded = out.release;
    else if (facts.released == ec::fenced || out.result == ec::none)
      out.result = *facts.released;
  }
  out.tally = tally_of(facts, declared, out);
  judge_report(facts, out);
  // A pool gets no credit for a unit that was retired already.
  if (facts.was_retired && out.tally == run_tally::succeeded)
    out.tally = run_tally::none;
  return out;
}

bool is_loss(ec code) {
  return code == ec::fenced || code == ec::lease_window_exhausted;
}

run_note loss_note(ec why, run_note last) {
  if (last.ending != run_ending::running)
    return last;
  last.ending = run_ending::lost;
  if (why == ec::fenced)
    last.detail = "the store refused its token";
  else if (is_outage(why) || why == ec::lease_expired)
    last.detail = "its release did not reach the store in time";
  else
    last.detail = "no renewal was confirmed in time";
  return last;
}

exit_mode unused_exit(exit_mode found) {
  return is_declarable(found) ? found : exit_mode::abandoned;
}

work_result unused_result(exit_mode found) {
  work_result result{
    ec::cancelled, "stopped before the work began", {}, release_reason::unused};
  result.exit = unused_exit(found);
  return result;
}

backend::operation undo(const token& tok, exit_mode found) {
  if (found == exit_mode::none)
    return backend::operation::forget(tok);
  return backend::operation::release(tok, unused_exit(found),
                                     {.reason = release_reason::unused});
}

bool is_released(ec got) {
  return got == ec::none || got == ec::fenced || got == ec::lease_expired;
}

bool shows_release(const backend::listing& found,
                   const backend::operation& release) {
  if (found.rows.empty())
    return false;
  auto& row = found.rows.front();
  for (auto& run : runs_of(row, found.now_us))
    if (run.number == release.number && run.holder_id == release.holder_id)
      return run.ending != run_ending::crashed && run.ending != run_ending::lost
             && run.ending != run_ending::broken;
  // The history lacks the run, so check the record's previous exit instead. It
  // belongs to this release only if the holder has changed since, because
  // revoking a lease (a fence) changes neither the holder nor that exit.
  return row.holder_id != release.holder_id
         && row.previous_holder_id == release.holder_id
         && row.previous_exit == release.exit;
}

next_step after_run(ec result, exit_mode recorded) {
  if (result == ec::none)
    return recorded == exit_mode::retired ? next_step::retire
                                          : next_step::rerun;
  if (result == ec::fenced)
    return next_step::again;
  if (result == ec::work_permanent)
    return next_step::die;
  return next_step::backoff;
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/protocol/run_end.hpp"

#include "leasehold/run_history.hpp"

namespace leasehold::internal {

namespace {

// Success and retirement are the two ways in which work did not fail.
bool did_not_fail(ec work) {
  return work == ec::none || work == ec::retire;
}

} // namespace

run_plan plan_end(const run_facts& facts) {
  run_plan plan;
  plan.work = facts.work;
  if (facts.work == ec::fenced || facts.lost == ec::fenced) {
    plan.result = ec::fenced;
    return plan;
  }
  if (is_declarable(facts.declared) && facts.work != ec::work_threw)
    plan.release = facts.declared;
  if (facts.lost != ec::none) {
    // Work that threw, or had to be killed, gave no verdict of its own.
    auto is_silent = facts.work == ec::none || facts.work == ec::work_threw;
    plan.result = is_silent ? facts.lost : facts.work;
    return plan;
  }
  if (facts.work == ec::work_threw) {
    plan.result = ec::work_threw;
    return plan;
  }
  plan.checkpoint = facts.has_state;
  if (!did_not_fail(facts.work))
    plan.result = facts.work;
  if (plan.release == exit_mode::none)
    plan.release = facts.work == ec::none     ? exit_mode::finished
                   : facts.work == ec::retire ? exit_mode::retired
                                              : exit_mode::abandoned;
  return plan;
}

run_plan after_checkpoint(run_plan plan, ec got) {
  plan.checkpoint = false;
  if (got == ec::none)
    return plan;
  if (got == ec::fenced) {
    plan.release = exit_mode::none;
    plan.result = ec::fenced;
    return plan;
  }
  plan.release = exit_mode::abandoned;
  if (did_not_fail(plan.work))
    plan.result = got;
  return plan;
}

ec after_release(const run_plan& plan, ec got) {
  if (got == ec::fenced)
    return ec::fenced;
  return plan.result == ec::none ? got : plan.result;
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

backend::operation undo(const token& tok, exit_mode found) {
  if (found == exit_mode::none)
    return backend::operation::forget(tok);
  auto op = backend::operation::release(tok, unused_exit(found));
  op.reason = release_reason::unused;
  return op;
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
  // A fence keeps the holder, and the exit of the run before.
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

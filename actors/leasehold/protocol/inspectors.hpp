// SPDX-License-Identifier: Apache-2.0
//
// The fields of each message, in wire order.
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/protocol/entity_messages.hpp"
#include "leasehold/protocol/node_messages.hpp"
#include "leasehold/protocol/private_messages.hpp"

#include <utility>

// type_ids.cpp compiles the serializers once; all other files only link them.
#ifndef LEASEHOLD_INSPECT_LINKAGE
#  define LEASEHOLD_INSPECT_LINKAGE extern
#endif

// NOLINTBEGIN(bugprone-macro-parentheses): `type` is not an expression.
#define LEASEHOLD_INSPECT(type, ...)                                           \
  template <class Inspector>                                                   \
  inspect_result<Inspector> inspect(Inspector& f, type& x) {                   \
    return fields(f, x __VA_OPT__(, ) __VA_ARGS__);                            \
  }                                                                            \
  LEASEHOLD_INSTANTIATE_INSPECT(LEASEHOLD_INSPECT_LINKAGE, type)

// NOLINTEND(bugprone-macro-parentheses)

namespace leasehold {

template <class Inspector>
inspect_result<Inspector> inspect(Inspector& f, token& x) {
  auto work_id = x.work_id();
  auto holder_id = x.holder_id();
  auto number = x.number();
  auto expires_us = x.expires_us();
  auto apply = [&] {
    return fields(f, x, field("work_id", work_id),
                  field("holder_id", holder_id), field("number", number),
                  field("expires_us", expires_us));
  };
  // Saving must not write to `x`, which other threads may be reading.
  if constexpr (internal::is_loading<Inspector>) {
    auto result = apply();
    x = internal::token_access::make(std::move(work_id), std::move(holder_id),
                                     number, expires_us);
    return result;
  } else {
    return apply();
  }
}

LEASEHOLD_INSTANTIATE_INSPECT(LEASEHOLD_INSPECT_LINKAGE, token)

LEASEHOLD_INSPECT(run_progress, field("done", x.done), field("total", x.total))
LEASEHOLD_INSPECT(
  unit_standing, field("failures", x.failures), field("attempts", x.attempts),
  field("is_open", x.is_open), field("has_given_up", x.has_given_up),
  field("is_quarantined", x.is_quarantined),
  field("is_triggered", x.is_triggered), field("pause", x.pause),
  field("state", x.state), field("schedule", x.schedule),
  field("offset", x.offset), field("owed_us", x.owed_us),
  field("tried_us", x.tried_us), field("covered_us", x.covered_us),
  field("settled", x.settled), field("crashes", x.crashes),
  field("crashed_attempts", x.crashed_attempts),
  field("spent_attempts", x.spent_attempts),
  field("had_given_up", x.had_given_up),
  field("quarantine_limit", x.quarantine_limit),
  field("failed_on", x.failed_on), field("failed_after", x.failed_after),
  field("missed_us", x.missed_us), field("is_named", x.is_named))
LEASEHOLD_INSPECT(
  run_note, field("ending", x.ending), field("exit_code", x.exit_code),
  field("signal", x.signal), field("progress", x.progress),
  field("detail", x.detail), field("by", x.by), field("reason", x.reason),
  field("pool", x.pool), field("rerun", x.rerun), field("due_us", x.due_us),
  field("next_us", x.next_us), field("period", x.period),
  field("late_after", x.late_after), field("attempt", x.attempt),
  field("skipped", x.skipped), field("skipped_us", x.skipped_us),
  field("is_unstarted", x.is_unstarted), field("is_overdue", x.is_overdue),
  field("output", x.output), field("standing", x.standing),
  field("is_afresh", x.is_afresh), field("list", x.list),
  field("is_removed", x.is_removed), field("is_place", x.is_place),
  field("is_lock", x.is_lock), field("discarded_us", x.discarded_us),
  field("is_dry_run", x.is_dry_run))
LEASEHOLD_INSPECT(prior, field("state", x.state), field("exit", x.exit),
                  field("holder_id", x.holder_id), field("reason", x.reason))

namespace backend {

LEASEHOLD_INSPECT(due_rule, field("since_end", x.since_end),
                  field("since_begin", x.since_begin), field("at_us", x.at_us),
                  field("missed_us", x.missed_us),
                  field("schedule", x.schedule))
LEASEHOLD_INSPECT(row_details, field("contact", x.contact),
                  field("reason", x.reason),
                  field("success_began_us", x.success_began_us),
                  field("success_ended_us", x.success_ended_us))
LEASEHOLD_INSPECT(operation, field("kind", x.kind), field("work_id", x.work_id),
                  field("holder_id", x.holder_id), field("number", x.number),
                  field("ttl", x.ttl), field("request", x.request),
                  field("state", x.state), field("sequence", x.sequence),
                  field("exit", x.exit), field("is_repeat", x.is_repeat),
                  field("reason", x.reason), field("contact", x.contact),
                  field("due", x.due), field("note", x.note),
                  field("skips_retired", x.skips_retired),
                  field("may_defer_state", x.may_defer_state),
                  field("clears_state", x.clears_state),
                  field("standing", x.standing))
LEASEHOLD_INSPECT(outcome, field("code", x.code), field("also", x.also),
                  field("number", x.number), field("now_us", x.now_us),
                  field("expires_us", x.expires_us),
                  field("previous", x.previous),
                  field("free_since_us", x.free_since_us),
                  field("holder_id", x.holder_id), field("detail", x.detail),
                  field("deferred_bytes", x.deferred_bytes))
LEASEHOLD_INSPECT(list_query, field("prefix", x.prefix),
                  field("work_id", x.work_id), field("after", x.after),
                  field("limit", x.limit), field("with_state", x.with_state),
                  field("with_details", x.with_details),
                  field("with_history", x.with_history),
                  field("only_small_states", x.only_small_states))
LEASEHOLD_INSPECT(row, field("work_id", x.work_id),
                  field("holder_id", x.holder_id), field("number", x.number),
                  field("expires_us", x.expires_us),
                  field("acquired_us", x.acquired_us),
                  field("updated_us", x.updated_us), field("exit", x.exit),
                  field("previous_exit", x.previous_exit),
                  field("previous_holder_id", x.previous_holder_id),
                  field("state_bytes", x.state_bytes), field("state", x.state),
                  field("details", x.details), field("history", x.history),
                  field("standing", x.standing))
LEASEHOLD_INSPECT(listing, field("code", x.code), field("also", x.also),
                  field("now_us", x.now_us), field("rows", x.rows),
                  field("detail", x.detail))
LEASEHOLD_INSPECT(sweep_query, field("retention", x.retention),
                  field("include_expired", x.include_expired))
LEASEHOLD_INSPECT(sweep_result, field("code", x.code), field("also", x.also),
                  field("deleted", x.deleted), field("detail", x.detail))

} // namespace backend

LEASEHOLD_INSPECT(store_request, field("ops", x.ops),
                  field("not_after", x.not_after))
LEASEHOLD_INSPECT(store_reply, field("outcomes", x.outcomes))
LEASEHOLD_INSPECT(list_request, field("query", x.query),
                  field("not_after", x.not_after))
LEASEHOLD_INSPECT(sweep_request, field("query", x.query),
                  field("not_after", x.not_after))
LEASEHOLD_INSPECT(get_token)
LEASEHOLD_INSPECT(acquire_request, field("work_id", x.work_id),
                  field("wait", x.wait), field("poll", x.poll),
                  field("spread", x.spread), field("timeout", x.timeout),
                  field("managed", x.managed), field("ticket", x.ticket),
                  field("ttl", x.ttl), field("renew", x.renew),
                  field("due", x.due),
                  field("due_is_optional", x.due_is_optional),
                  field("places", x.places), field("is_run", x.is_run))
LEASEHOLD_INSPECT(cancel_acquire, field("ticket", x.ticket),
                  field("after_attempt", x.after_attempt))
LEASEHOLD_INSPECT(keep_request, field("tok", x.tok))
LEASEHOLD_INSPECT(stop_request, field("tok", x.tok))
LEASEHOLD_INSPECT(read_request, field("tok", x.tok))
LEASEHOLD_INSPECT(note_request, field("tok", x.tok), field("note", x.note),
                  field("standing", x.standing))
LEASEHOLD_INSPECT(checkpoint_request, field("tok", x.tok),
                  field("state", x.state))
LEASEHOLD_INSPECT(renew_request, field("tok", x.tok))
LEASEHOLD_INSPECT(release_request, field("tok", x.tok), field("exit", x.exit),
                  field("reason", x.reason), field("note", x.note),
                  field("standing", x.standing),
                  field("clears_state", x.clears_state))
LEASEHOLD_INSPECT(forget_request, field("tok", x.tok))
LEASEHOLD_INSPECT(confirmation, field("expires_us", x.expires_us))
LEASEHOLD_INSPECT(work_result, field("code", x.code), field("detail", x.detail),
                  field("state", x.state), field("reason", x.reason),
                  field("note", x.note), field("exit", x.exit))
LEASEHOLD_INSPECT(run_work, field("work_id", x.work_id), field("wait", x.wait),
                  field("poll", x.poll), field("timeout", x.timeout),
                  field("ticket", x.ticket),
                  field("at_most_every", x.at_most_every),
                  field("places", x.places), field("due_us", x.due_us),
                  field("every", x.every), field("once", x.once))
LEASEHOLD_INSPECT(stop_runs, field("ticket", x.ticket), field("how", x.how))
LEASEHOLD_INSPECT(run_result, field("exit", x.exit), field("number", x.number))
LEASEHOLD_INSPECT(elect, field("name", x.name), field("wait", x.wait),
                  field("poll", x.poll), field("timeout", x.timeout),
                  field("ticket", x.ticket))
LEASEHOLD_INSPECT(resign, field("ticket", x.ticket), field("how", x.how))
LEASEHOLD_INSPECT(run_pool)
LEASEHOLD_INSPECT(pool_result, field("retired", x.retired),
                  field("dead", x.dead))
LEASEHOLD_INSPECT(stop_pool, field("how", x.how))
LEASEHOLD_INSPECT(replace_work_ids, field("work_ids", x.work_ids),
                  field("how", x.how))
LEASEHOLD_INSPECT(replaced_work_ids, field("added", x.added),
                  field("removed", x.removed))
LEASEHOLD_INSPECT(get_active_slots)
LEASEHOLD_INSPECT(active_slots, field("work_ids", x.work_ids))
LEASEHOLD_INSPECT(stop_entities, field("how", x.how))
LEASEHOLD_INSPECT(entities_stopped)
LEASEHOLD_INSPECT(entity_alarm, field("due_us", x.due_us),
                  field("attempt", x.attempt))
LEASEHOLD_INSPECT(sweep_now)
LEASEHOLD_INSPECT(freed, field("work_ids", x.work_ids))
LEASEHOLD_INSPECT(watch_freed, field("whom", x.whom))
LEASEHOLD_INSPECT(lock_request, field("wait", x.wait),
                  field("ticket", x.ticket))
LEASEHOLD_INSPECT(unlock_request)
LEASEHOLD_INSPECT(unlocked)
LEASEHOLD_INSPECT(cancel_lock, field("ticket", x.ticket))
LEASEHOLD_INSPECT(close_lock, field("end", x.end), field("keep", x.keep))
LEASEHOLD_INSPECT(swept, field("deleted", x.deleted))

namespace fleet {

LEASEHOLD_INSPECT(member_problem, field("text", x.text), field("pool", x.pool),
                  field("work_id", x.work_id))
LEASEHOLD_INSPECT(
  member, field("id", x.id), field("number", x.number), field("pool", x.pool),
  field("holder_id", x.holder_id), field("contact", x.contact),
  field("version", x.version), field("weight", x.weight),
  field("max_held", x.max_held), field("units", x.units), field("held", x.held),
  field("room", x.room), field("digest", x.digest),
  field("started_us", x.started_us), field("joined_us", x.joined_us),
  field("updated_us", x.updated_us), field("drained", x.drained),
  field("rerun", x.rerun), field("due_us", x.due_us),
  field("next_us", x.next_us), field("roster", x.roster),
  field("schedule", x.schedule), field("schedule_id", x.schedule_id),
  field("semaphore", x.semaphore), field("stopping", x.stopping),
  field("late_after", x.late_after), field("only_triggered", x.only_triggered),
  field("own_failures", x.own_failures),
  field("is_succeeding", x.is_succeeding), field("places", x.places),
  field("list", x.list), field("removals", x.removals),
  field("problems", x.problems), field("has_offers", x.has_offers))
LEASEHOLD_INSPECT(transfer, field("from", x.from), field("number", x.number),
                  field("to", x.to), field("due_us", x.due_us),
                  field("discards", x.discards))
LEASEHOLD_INSPECT(wish, field("kind", x.kind), field("subject", x.subject),
                  field("by", x.by), field("reason", x.reason),
                  field("since_us", x.since_us), field("until_us", x.until_us),
                  field("stop", x.stop), field("units", x.units),
                  field("is_exact", x.is_exact))
LEASEHOLD_INSPECT(view, field("now_us", x.now_us), field("members", x.members),
                  field("wishes", x.wishes))
LEASEHOLD_INSPECT(get_view)
LEASEHOLD_INSPECT(find_holder, field("work_id", x.work_id))
LEASEHOLD_INSPECT(watch_holder, field("work_id", x.work_id),
                  field("whom", x.whom), field("poll", x.poll))
LEASEHOLD_INSPECT(pause_request, field("prefix", x.prefix), field("by", x.by),
                  field("reason", x.reason), field("period", x.period),
                  field("stop", x.stop), field("timeout", x.timeout),
                  field("finish", x.finish), field("is_exact", x.is_exact))
LEASEHOLD_INSPECT(running_unit, field("work_id", x.work_id),
                  field("holder_id", x.holder_id),
                  field("is_member", x.is_member))
LEASEHOLD_INSPECT(pause_report, field("written", x.written),
                  field("stopped", x.stopped), field("running", x.running))
LEASEHOLD_INSPECT(resume_request, field("prefix", x.prefix),
                  field("holder_id", x.holder_id))
LEASEHOLD_INSPECT(resume_report, field("withdrawn", x.withdrawn),
                  field("remaining", x.remaining))

LEASEHOLD_INSPECT(handover_request, field("work_ids", x.work_ids),
                  field("from", x.from), field("to", x.to), field("by", x.by),
                  field("reason", x.reason), field("timeout", x.timeout),
                  field("drain", x.drain), field("finish", x.finish))
LEASEHOLD_INSPECT(trigger_request, field("work_id", x.work_id),
                  field("by", x.by), field("reason", x.reason),
                  field("wait", x.wait), field("timeout", x.timeout),
                  field("work_ids", x.work_ids), field("prefix", x.prefix),
                  field("due", x.due), field("discards", x.discards))
LEASEHOLD_INSPECT(triggered_unit, field("work_id", x.work_id),
                  field("code", x.code), field("detail", x.detail),
                  field("holder_id", x.holder_id), field("number", x.number),
                  field("was_running", x.was_running),
                  field("ending", x.ending), field("note", x.note))
LEASEHOLD_INSPECT(trigger_report, field("holder_id", x.holder_id),
                  field("number", x.number),
                  field("was_running", x.was_running),
                  field("ending", x.ending), field("note", x.note),
                  field("units", x.units))
LEASEHOLD_INSPECT(reset_request, field("work_id", x.work_id), field("by", x.by),
                  field("reason", x.reason), field("work_ids", x.work_ids),
                  field("prefix", x.prefix), field("retired", x.retired))
LEASEHOLD_INSPECT(reset_unit, field("work_id", x.work_id),
                  field("code", x.code), field("detail", x.detail),
                  field("is_changed", x.is_changed),
                  field("failures", x.failures))
LEASEHOLD_INSPECT(reset_report, field("is_changed", x.is_changed),
                  field("failures", x.failures), field("units", x.units))
LEASEHOLD_INSPECT(handed_unit, field("work_id", x.work_id),
                  field("result", x.result), field("from", x.from),
                  field("to", x.to), field("took", x.took))
LEASEHOLD_INSPECT(handover_report, field("units", x.units))
LEASEHOLD_INSPECT(holder_info, field("work_id", x.work_id),
                  field("holder_id", x.holder_id), field("contact", x.contact),
                  field("number", x.number), field("left", x.left))

} // namespace fleet

namespace internal {

LEASEHOLD_INSPECT(flush)
LEASEHOLD_INSPECT(wake)
LEASEHOLD_INSPECT(slot_stop, field("how", x.how))
LEASEHOLD_INSPECT(remove_work, field("work_ids", x.work_ids))
LEASEHOLD_INSPECT(slot_recall, field("code", x.code), field("detail", x.detail))
LEASEHOLD_INSPECT(slot_is, field("index", x.index), field("phase", x.phase))
LEASEHOLD_INSPECT(slot_sleeps, field("index", x.index), field("pause", x.pause),
                  field("cause", x.cause))
LEASEHOLD_INSPECT(slot_give_back, field("number", x.number),
                  field("code", x.code), field("detail", x.detail))
LEASEHOLD_INSPECT(slot_interrupt, field("number", x.number),
                  field("code", x.code), field("detail", x.detail))
LEASEHOLD_INSPECT(drop_hold, field("hold", x.hold), field("cause", x.cause),
                  field("also", x.also), field("detail", x.detail))
LEASEHOLD_INSPECT(run_once, field("call", x.call))
LEASEHOLD_INSPECT(run_report, field("tok", x.tok), field("code", x.code),
                  field("also", x.also), field("detail", x.detail),
                  field("recorded", x.recorded), field("lost", x.lost),
                  field("work", x.work), field("reason", x.reason))
LEASEHOLD_INSPECT(find_host, field("work_id", x.work_id),
                  field("holder_id", x.holder_id), field("number", x.number))
LEASEHOLD_INSPECT(host_found, field("work_id", x.work_id),
                  field("number", x.number), field("session", x.session),
                  field("shards", x.shards))
LEASEHOLD_INSPECT(entity_request, field("id", x.id),
                  field("session", x.session), field("entity", x.entity),
                  field("time_left", x.time_left), field("body", x.body))
LEASEHOLD_INSPECT(entity_requests, field("items", x.items),
                  field("is_last", x.is_last))
LEASEHOLD_INSPECT(entity_reply, field("id", x.id),
                  field("is_returned", x.is_returned), field("body", x.body))
LEASEHOLD_INSPECT(entity_replies, field("items", x.items),
                  field("is_last", x.is_last))
LEASEHOLD_INSPECT(change_query, field("prefix", x.prefix),
                  field("since_us", x.since_us), field("digest", x.digest))
LEASEHOLD_INSPECT(changes_request, field("query", x.query),
                  field("not_after", x.not_after))
LEASEHOLD_INSPECT(changes, field("recent", x.recent), field("sum", x.sum),
                  field("digest", x.digest))
LEASEHOLD_INSPECT(report_request, field("question", x.question),
                  field("identity", x.identity))
LEASEHOLD_INSPECT(store_report, field("code", x.code), field("also", x.also),
                  field("detail", x.detail), field("found", x.found),
                  field("found_also", x.found_also),
                  field("found_detail", x.found_detail), field("seal", x.seal),
                  field("used_bytes", x.used_bytes),
                  field("quota_bytes", x.quota_bytes),
                  field("space_warning", x.space_warning),
                  field("identity", x.identity))

template <class Inspector, int N>
inspect_result<Inspector> inspect(Inspector& f, unused_type<N>& x) {
  return fields(f, x);
}

} // namespace internal

} // namespace leasehold

#undef LEASEHOLD_INSPECT

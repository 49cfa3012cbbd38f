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

// LEASEHOLD_FIELDS(a, b) becomes `, field("a", x.a), field("b", x.b)`. Each
// rescan expands one more name, so a message may have about forty fields.
#define LEASEHOLD_FIELDS(name, ...)                                            \
  , field(#name, x.name)                                                       \
      __VA_OPT__(LEASEHOLD_MORE LEASEHOLD_PARENS(__VA_ARGS__))
#define LEASEHOLD_MORE() LEASEHOLD_FIELDS
#define LEASEHOLD_PARENS ()
#define LEASEHOLD_SCAN(...) __VA_ARGS__
#define LEASEHOLD_SCAN_4(...)                                                  \
  LEASEHOLD_SCAN(LEASEHOLD_SCAN(LEASEHOLD_SCAN(__VA_ARGS__)))
#define LEASEHOLD_SCAN_13(...)                                                 \
  LEASEHOLD_SCAN_4(LEASEHOLD_SCAN_4(LEASEHOLD_SCAN_4(__VA_ARGS__)))
#define LEASEHOLD_SCAN_40(...)                                                 \
  LEASEHOLD_SCAN_13(LEASEHOLD_SCAN_13(LEASEHOLD_SCAN_13(__VA_ARGS__)))

// NOLINTBEGIN(bugprone-macro-parentheses): `type` is not an expression.
#define LEASEHOLD_INSPECT(type, ...)                                           \
  template <class Inspector>                                                   \
  inspect_result<Inspector> inspect(Inspector& f, type& x) {                   \
    return fields(                                                             \
      f, x __VA_OPT__(LEASEHOLD_SCAN_40(LEASEHOLD_FIELDS(__VA_ARGS__))));      \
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

LEASEHOLD_INSPECT(run_progress, done, total)
LEASEHOLD_INSPECT(unit_standing, failures, attempts, is_open, has_given_up,
                  is_quarantined, is_triggered, pause, state, schedule, offset,
                  owed_us, tried_us, covered_us, settled, crashes,
                  crashed_attempts, spent_attempts, had_given_up,
                  quarantine_limit, failed_on, failed_after, missed_us,
                  is_named)
LEASEHOLD_INSPECT(run_note, ending, exit_code, signal, progress, detail, by,
                  reason, pool, rerun, due_us, next_us, period, late_after,
                  attempt, skipped, skipped_us, is_unstarted, is_overdue,
                  output, standing, is_afresh, list, is_removed, is_place,
                  is_lock, discarded_us, is_dry_run, is_stuck, given_up_us,
                  every)
LEASEHOLD_INSPECT(prior, state, exit, holder_id, reason)

namespace backend {

LEASEHOLD_INSPECT(due_rule, since_end, since_begin, at_us, missed_us, schedule)
LEASEHOLD_INSPECT(row_details, contact, reason, success_began_us,
                  success_ended_us)
LEASEHOLD_INSPECT(operation, kind, work_id, holder_id, number, ttl, request,
                  state, sequence, exit, is_repeat, reason, contact, due, note,
                  skips_retired, may_defer_state, clears_state, standing)
LEASEHOLD_INSPECT(outcome, code, also, number, now_us, expires_us, previous,
                  free_since_us, holder_id, detail, deferred_bytes)
LEASEHOLD_INSPECT(list_query, prefix, work_id, after, limit, with_state,
                  with_details, with_history, only_small_states)
LEASEHOLD_INSPECT(row, work_id, holder_id, number, expires_us, acquired_us,
                  updated_us, exit, previous_exit, previous_holder_id,
                  state_bytes, state, details, history, standing)
LEASEHOLD_INSPECT(listing, code, also, now_us, rows, detail)
LEASEHOLD_INSPECT(sweep_query, retention, include_expired)
LEASEHOLD_INSPECT(sweep_result, code, also, deleted, detail)

} // namespace backend

LEASEHOLD_INSPECT(store_request, ops, not_after)
LEASEHOLD_INSPECT(store_reply, outcomes)
LEASEHOLD_INSPECT(list_request, query, not_after)
LEASEHOLD_INSPECT(sweep_request, query, not_after)
LEASEHOLD_INSPECT(get_token)
LEASEHOLD_INSPECT(acquire_request, work_id, wait, poll, spread, timeout,
                  managed, ticket, ttl, renew, due, due_is_optional, places,
                  is_run)
LEASEHOLD_INSPECT(cancel_acquire, ticket, after_attempt)
LEASEHOLD_INSPECT(keep_request, tok)
LEASEHOLD_INSPECT(stop_request, tok)
LEASEHOLD_INSPECT(read_request, tok)
LEASEHOLD_INSPECT(note_request, tok, note, standing)
LEASEHOLD_INSPECT(checkpoint_request, tok, state)
LEASEHOLD_INSPECT(renew_request, tok)
LEASEHOLD_INSPECT(release_request, tok, exit, reason, note, standing,
                  clears_state)
LEASEHOLD_INSPECT(forget_request, tok)
LEASEHOLD_INSPECT(confirmation, expires_us)
LEASEHOLD_INSPECT(work_result, code, detail, state, reason, note, exit)
LEASEHOLD_INSPECT(run_work, work_id, wait, poll, timeout, ticket, at_most_every,
                  places, due_us, every, once, missed)
LEASEHOLD_INSPECT(stop_runs, ticket, how)
LEASEHOLD_INSPECT(run_result, exit, number)
LEASEHOLD_INSPECT(elect, name, wait, poll, timeout, ticket)
LEASEHOLD_INSPECT(resign, ticket, how)
LEASEHOLD_INSPECT(run_pool)
LEASEHOLD_INSPECT(pool_result, retired, dead)
LEASEHOLD_INSPECT(stop_pool, how)
LEASEHOLD_INSPECT(replace_work_ids, work_ids, how, due_us)
LEASEHOLD_INSPECT(replaced_work_ids, added, removed)
LEASEHOLD_INSPECT(get_active_slots)
LEASEHOLD_INSPECT(active_slots, work_ids)
LEASEHOLD_INSPECT(stop_entities, how)
LEASEHOLD_INSPECT(entities_stopped)
LEASEHOLD_INSPECT(entity_alarm, due_us, attempt)
LEASEHOLD_INSPECT(sweep_now)
LEASEHOLD_INSPECT(freed, work_ids)
LEASEHOLD_INSPECT(watch_freed, whom)
LEASEHOLD_INSPECT(lock_request, wait, ticket)
LEASEHOLD_INSPECT(unlock_request)
LEASEHOLD_INSPECT(unlocked)
LEASEHOLD_INSPECT(cancel_lock, ticket)
LEASEHOLD_INSPECT(close_lock, end, keep)
LEASEHOLD_INSPECT(swept, deleted)

namespace fleet {

LEASEHOLD_INSPECT(member_problem, text, pool, work_id)
LEASEHOLD_INSPECT(member, id, number, pool, holder_id, contact, version, weight,
                  max_held, units, held, room, digest, started_us, joined_us,
                  updated_us, drained, rerun, due_us, next_us, roster, schedule,
                  schedule_id, semaphore, stopping, late_after, only_triggered,
                  own_failures, is_succeeding, places, list, removals, problems,
                  has_offers, after, waiting, listed_us, completion)
LEASEHOLD_INSPECT(transfer, from, number, to, due_us, discards)
LEASEHOLD_INSPECT(wish, kind, subject, by, reason, since_us, until_us, stop,
                  units, is_exact)
LEASEHOLD_INSPECT(view, now_us, members, wishes)
LEASEHOLD_INSPECT(get_view)
LEASEHOLD_INSPECT(find_holder, work_id)
LEASEHOLD_INSPECT(watch_holder, work_id, whom, poll)
LEASEHOLD_INSPECT(pause_request, prefix, by, reason, period, stop, timeout,
                  finish, is_exact)
LEASEHOLD_INSPECT(running_unit, work_id, holder_id, is_member)
LEASEHOLD_INSPECT(pause_report, written, stopped, running)
LEASEHOLD_INSPECT(resume_request, prefix, holder_id)
LEASEHOLD_INSPECT(resume_report, withdrawn, remaining)

LEASEHOLD_INSPECT(handover_request, work_ids, from, to, by, reason, timeout,
                  drain, finish)
LEASEHOLD_INSPECT(trigger_request, work_id, by, reason, wait, timeout, work_ids,
                  prefix, due, discards, again)
LEASEHOLD_INSPECT(triggered_unit, work_id, code, detail, holder_id, number,
                  was_running, ending, note)
LEASEHOLD_INSPECT(trigger_report, holder_id, number, was_running, ending, note,
                  units)
LEASEHOLD_INSPECT(reset_request, work_id, by, reason, work_ids, prefix, retired)
LEASEHOLD_INSPECT(reset_unit, work_id, code, detail, is_changed, failures)
LEASEHOLD_INSPECT(reset_report, is_changed, failures, units)
LEASEHOLD_INSPECT(handed_unit, work_id, result, from, to, took)
LEASEHOLD_INSPECT(handover_report, units)
LEASEHOLD_INSPECT(holder_info, work_id, holder_id, contact, number, left)

} // namespace fleet

namespace internal {

LEASEHOLD_INSPECT(flush)
LEASEHOLD_INSPECT(wake)
LEASEHOLD_INSPECT(slot_stop, how)
LEASEHOLD_INSPECT(remove_work, work_ids)
LEASEHOLD_INSPECT(slot_recall, code, detail)
LEASEHOLD_INSPECT(slot_is, index, phase)
LEASEHOLD_INSPECT(slot_sleeps, index, pause, cause)
LEASEHOLD_INSPECT(slot_give_back, number, code, detail)
LEASEHOLD_INSPECT(slot_interrupt, number, code, detail)
LEASEHOLD_INSPECT(drop_hold, hold, cause, also, detail)
LEASEHOLD_INSPECT(run_report, tok, code, also, detail, recorded, lost, work,
                  reason)
LEASEHOLD_INSPECT(find_host, work_id, holder_id, number)
LEASEHOLD_INSPECT(host_found, work_id, number, session, shards)
LEASEHOLD_INSPECT(entity_request, id, session, entity, time_left, body)
LEASEHOLD_INSPECT(entity_requests, items, is_last)
LEASEHOLD_INSPECT(entity_reply, id, is_returned, body)
LEASEHOLD_INSPECT(entity_replies, items, is_last)
LEASEHOLD_INSPECT(change_query, prefix, since_us, digest)
LEASEHOLD_INSPECT(changes_request, query, not_after)
LEASEHOLD_INSPECT(changes, recent, sum, digest)
LEASEHOLD_INSPECT(report_request, question, identity)
LEASEHOLD_INSPECT(store_report, code, also, detail, found, found_also,
                  found_detail, seal, used_bytes, quota_bytes, space_warning,
                  identity)

template <class Inspector, int N>
inspect_result<Inspector> inspect(Inspector& f, unused_type<N>& x) {
  return fields(f, x);
}

} // namespace internal

} // namespace leasehold

#undef LEASEHOLD_FIELDS
#undef LEASEHOLD_INSPECT
#undef LEASEHOLD_MORE
#undef LEASEHOLD_PARENS
#undef LEASEHOLD_SCAN
#undef LEASEHOLD_SCAN_4
#undef LEASEHOLD_SCAN_13
#undef LEASEHOLD_SCAN_40

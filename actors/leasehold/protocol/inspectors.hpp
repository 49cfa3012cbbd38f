// SPDX-License-Identifier: Apache-2.0
//
// The fields of each message, in wire order.
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/protocol/entity_messages.hpp"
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

// Defines `inspect` for a type that gained the fields `added` (a list in
// parentheses) after it was first published: see extended_fields. A flag bit in
// the member `flagged` says whether those fields follow. In the list of
// original fields, write `tag` for that member.
#define LEASEHOLD_INSPECT_EXTENDED(type, flagged, added, ...)                  \
  template <class Inspector>                                                   \
  inspect_result<Inspector> inspect(Inspector& f, type& x) {                   \
    auto released = [&](auto& tag, auto... more) {                             \
      return fields(f, x, __VA_ARGS__, more...);                               \
    };                                                                         \
    auto with = [&](auto... more) {                                            \
      return extended_fields(f, x, flagged, released, more...);                \
    };                                                                         \
    return with added;                                                         \
  }                                                                            \
  LEASEHOLD_INSTANTIATE_INSPECT(LEASEHOLD_INSPECT_LINKAGE, type)

// Like LEASEHOLD_INSPECT_EXTENDED, for types that gained the further fields
// `later` in a second release.
#define LEASEHOLD_INSPECT_EXTENDED_TWICE(type, flagged, added, later, ...)     \
  template <class Inspector>                                                   \
  inspect_result<Inspector> inspect(Inspector& f, type& x) {                   \
    auto first = [&](auto& tag, auto... more) {                                \
      return fields(f, x, __VA_ARGS__, more...);                               \
    };                                                                         \
    auto second = [&](auto& tag, auto... more) {                               \
      auto with = [&](auto... own) {                                           \
        return extended_fields(f, x, tag, first, own..., more...);             \
      };                                                                       \
      return with added;                                                       \
    };                                                                         \
    auto with_all = [&](auto... more) {                                        \
      return extended_fields<0x40>(f, x, flagged, second, more...);            \
    };                                                                         \
    return with_all later;                                                     \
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
  if constexpr (is_loading<Inspector>) {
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
LEASEHOLD_INSPECT(unit_standing, field("failures", x.failures),
                  field("attempts", x.attempts), field("is_open", x.is_open),
                  field("has_given_up", x.has_given_up),
                  field("is_quarantined", x.is_quarantined),
                  field("is_triggered", x.is_triggered),
                  field("pause", x.pause), field("state", x.state),
                  field("schedule", x.schedule), field("offset", x.offset),
                  field("owed_us", x.owed_us), field("tried_us", x.tried_us),
                  field("covered_us", x.covered_us),
                  field("settled", x.settled))
LEASEHOLD_INSPECT_EXTENDED(
  run_note, x.ending,
  (field("late_after", x.late_after), field("attempt", x.attempt),
   field("skipped", x.skipped), field("skipped_us", x.skipped_us),
   field("is_unstarted", x.is_unstarted), field("is_overdue", x.is_overdue),
   field("output", x.output), field("standing", x.standing)),
  field("ending", tag), field("exit_code", x.exit_code),
  field("signal", x.signal), field("progress", x.progress),
  field("detail", x.detail), field("by", x.by), field("reason", x.reason),
  field("pool", x.pool), field("rerun", x.rerun), field("due_us", x.due_us),
  field("next_us", x.next_us), field("period", x.period))
LEASEHOLD_INSPECT_EXTENDED(prior, x.exit, (field("reason", x.reason)),
                           field("state", x.state), field("exit", tag),
                           field("holder_id", x.holder_id))

namespace backend {

LEASEHOLD_INSPECT(due_rule, field("since_end", x.since_end),
                  field("since_begin", x.since_begin), field("at_us", x.at_us),
                  field("missed_us", x.missed_us),
                  field("schedule", x.schedule))
LEASEHOLD_INSPECT(row_details, field("contact", x.contact),
                  field("reason", x.reason),
                  field("success_began_us", x.success_began_us),
                  field("success_ended_us", x.success_ended_us))
LEASEHOLD_INSPECT_EXTENDED_TWICE(
  operation, x.kind,
  (field("reason", x.reason), field("contact", x.contact), field("due", x.due)),
  (field("note", x.note)), field("kind", tag), field("work_id", x.work_id),
  field("holder_id", x.holder_id), field("number", x.number),
  field("ttl", x.ttl), field("request", x.request), field("state", x.state),
  field("sequence", x.sequence), field("exit", x.exit),
  field("repeat", x.repeat))
LEASEHOLD_INSPECT(outcome, field("code", x.code), field("also", x.also),
                  field("number", x.number), field("now_us", x.now_us),
                  field("expires_us", x.expires_us),
                  field("previous", x.previous),
                  field("free_since_us", x.free_since_us),
                  field("holder_id", x.holder_id), field("detail", x.detail))
LEASEHOLD_INSPECT_EXTENDED_TWICE(
  list_query, x.with_state, (field("with_details", x.with_details)),
  (field("with_history", x.with_history),
   field("only_small_states", x.only_small_states)),
  field("prefix", x.prefix), field("work_id", x.work_id),
  field("after", x.after), field("limit", x.limit), field("with_state", tag))
LEASEHOLD_INSPECT_EXTENDED_TWICE(
  row, x.exit, (field("details", x.details)), (field("history", x.history)),
  field("work_id", x.work_id), field("holder_id", x.holder_id),
  field("number", x.number), field("expires_us", x.expires_us),
  field("acquired_us", x.acquired_us), field("updated_us", x.updated_us),
  field("exit", tag), field("previous_exit", x.previous_exit),
  field("previous_holder_id", x.previous_holder_id),
  field("state_bytes", x.state_bytes), field("state", x.state))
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
LEASEHOLD_INSPECT_EXTENDED(acquire_request, x.wait, (field("places", x.places)),
                           field("work_id", x.work_id), field("wait", tag),
                           field("poll", x.poll), field("spread", x.spread),
                           field("timeout", x.timeout),
                           field("managed", x.managed),
                           field("ticket", x.ticket), field("ttl", x.ttl),
                           field("renew", x.renew), field("due", x.due),
                           field("due_is_optional", x.due_is_optional))
LEASEHOLD_INSPECT(cancel_acquire, field("ticket", x.ticket),
                  field("after_attempt", x.after_attempt))
LEASEHOLD_INSPECT(keep_request, field("tok", x.tok))
LEASEHOLD_INSPECT(stop_request, field("tok", x.tok))
LEASEHOLD_INSPECT(read_request, field("tok", x.tok), field("note", x.note))
LEASEHOLD_INSPECT(checkpoint_request, field("tok", x.tok),
                  field("state", x.state))
LEASEHOLD_INSPECT(renew_request, field("tok", x.tok))
LEASEHOLD_INSPECT(release_request, field("tok", x.tok), field("exit", x.exit),
                  field("reason", x.reason), field("note", x.note))
LEASEHOLD_INSPECT(forget_request, field("tok", x.tok))
LEASEHOLD_INSPECT(confirmation, field("expires_us", x.expires_us))
LEASEHOLD_INSPECT(drop, field("number", x.number), field("cause", x.cause),
                  field("also", x.also), field("detail", x.detail))
LEASEHOLD_INSPECT_EXTENDED(work_result, x.reason, (field("exit", x.exit)),
                           field("code", x.code), field("detail", x.detail),
                           field("state", x.state), field("reason", tag),
                           field("note", x.note))
LEASEHOLD_INSPECT(slot_stop, field("how", x.how))
LEASEHOLD_INSPECT_EXTENDED_TWICE(run_work, x.wait, (field("places", x.places)),
                                 (field("due_us", x.due_us)),
                                 field("work_id", x.work_id),
                                 field("wait", tag), field("poll", x.poll),
                                 field("timeout", x.timeout),
                                 field("ticket", x.ticket),
                                 field("at_most_every", x.at_most_every))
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
LEASEHOLD_INSPECT(add_work, field("work_ids", x.work_ids))
LEASEHOLD_INSPECT(remove_work, field("work_ids", x.work_ids),
                  field("how", x.how))
LEASEHOLD_INSPECT(added_work, field("count", x.count))
LEASEHOLD_INSPECT(removed_work, field("count", x.count))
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
LEASEHOLD_INSPECT(lease_event, field("kind", x.kind),
                  field("work_id", x.work_id), field("tok", x.tok),
                  field("code", x.code), field("also", x.also),
                  field("detail", x.detail), field("took", x.took),
                  field("state_bytes", x.state_bytes),
                  field("attempt", x.attempt),
                  field("window_left", x.window_left),
                  field("silent_for", x.silent_for), field("exit", x.exit),
                  field("prior_holder", x.prior_holder),
                  field("operation", x.operation))
LEASEHOLD_INSPECT(slot_event, field("kind", x.kind),
                  field("work_id", x.work_id), field("tok", x.tok),
                  field("code", x.code), field("detail", x.detail),
                  field("span", x.span), field("exit", x.exit),
                  field("prior_holder", x.prior_holder),
                  field("state_bytes", x.state_bytes))
LEASEHOLD_INSPECT(leader_event, field("kind", x.kind), field("tok", x.tok),
                  field("code", x.code), field("detail", x.detail),
                  field("exit", x.exit), field("prior_holder", x.prior_holder))
LEASEHOLD_INSPECT(sweep_event, field("retention", x.retention),
                  field("include_expired", x.include_expired),
                  field("deleted", x.deleted), field("code", x.code),
                  field("also", x.also), field("detail", x.detail),
                  field("took", x.took))

namespace fleet {

LEASEHOLD_INSPECT_EXTENDED(
  member, x.drained,
  (field("schedule", x.schedule), field("schedule_id", x.schedule_id),
   field("semaphore", x.semaphore)),
  field("id", x.id), field("number", x.number), field("pool", x.pool),
  field("holder_id", x.holder_id), field("contact", x.contact),
  field("version", x.version), field("weight", x.weight),
  field("max_held", x.max_held), field("units", x.units), field("held", x.held),
  field("room", x.room), field("digest", x.digest),
  field("started_us", x.started_us), field("joined_us", x.joined_us),
  field("updated_us", x.updated_us), field("drained", tag),
  field("rerun", x.rerun), field("due_us", x.due_us),
  field("next_us", x.next_us), field("roster", x.roster))
LEASEHOLD_INSPECT(transfer, field("from", x.from), field("number", x.number),
                  field("to", x.to))
LEASEHOLD_INSPECT_EXTENDED(wish, x.stop, (field("is_exact", x.is_exact)),
                           field("kind", x.kind), field("subject", x.subject),
                           field("by", x.by), field("reason", x.reason),
                           field("since_us", x.since_us),
                           field("until_us", x.until_us), field("stop", tag),
                           field("units", x.units))
LEASEHOLD_INSPECT(view, field("now_us", x.now_us), field("members", x.members),
                  field("wishes", x.wishes))
LEASEHOLD_INSPECT(get_view)
LEASEHOLD_INSPECT(find_holder, field("work_id", x.work_id))
LEASEHOLD_INSPECT(watch_holder, field("work_id", x.work_id),
                  field("whom", x.whom), field("poll", x.poll))
LEASEHOLD_INSPECT_EXTENDED(pause_request, x.stop,
                           (field("finish", x.finish),
                            field("is_exact", x.is_exact)),
                           field("prefix", x.prefix), field("by", x.by),
                           field("reason", x.reason), field("period", x.period),
                           field("stop", tag), field("timeout", x.timeout))
LEASEHOLD_INSPECT(running_unit, field("work_id", x.work_id),
                  field("holder_id", x.holder_id),
                  field("is_member", x.is_member))
LEASEHOLD_INSPECT(pause_report, field("written", x.written),
                  field("stopped", x.stopped), field("running", x.running))
LEASEHOLD_INSPECT(resume_request, field("prefix", x.prefix),
                  field("holder_id", x.holder_id))
LEASEHOLD_INSPECT(resume_report, field("withdrawn", x.withdrawn),
                  field("remaining", x.remaining))

// `finish` was added to this message later, and no original field has room for
// the flag bit that extended_fields needs. So `finish` is appended to `reason`,
// after a NUL. Earlier versions refuse such a reason.
template <class Inspector>
inspect_result<Inspector> inspect(Inspector& f, handover_request& x) {
  auto reason = x.reason;
  if (x.finish != duration::zero())
    reason += '\0' + format_duration(x.finish);
  auto apply = [&] {
    return fields(f, x, field("work_ids", x.work_ids), field("from", x.from),
                  field("to", x.to), field("by", x.by), field("reason", reason),
                  field("timeout", x.timeout), field("drain", x.drain));
  };
  if constexpr (is_loading<Inspector>) {
    auto result = apply();
    auto end = reason.find('\0');
    auto finish
      = parse_duration(end == reason.npos ? "" : reason.substr(end + 1));
    x.finish = finish.value_or(duration::zero());
    x.reason = finish ? reason.substr(0, end) : reason;
    return result;
  } else {
    return apply();
  }
}
LEASEHOLD_INSTANTIATE_INSPECT(LEASEHOLD_INSPECT_LINKAGE, handover_request)

LEASEHOLD_INSPECT_EXTENDED_TWICE(
  trigger_request, x.wait,
  (field("work_ids", x.work_ids), field("prefix", x.prefix)),
  (field("due", x.due), field("discards", x.discards)),
  field("work_id", x.work_id), field("by", x.by), field("reason", x.reason),
  field("wait", tag), field("timeout", x.timeout))
LEASEHOLD_INSPECT(triggered_unit, field("work_id", x.work_id),
                  field("code", x.code), field("detail", x.detail),
                  field("holder_id", x.holder_id), field("number", x.number),
                  field("was_running", x.was_running),
                  field("ending", x.ending), field("note", x.note))
LEASEHOLD_INSPECT_EXTENDED(trigger_report, x.was_running,
                           (field("units", x.units)),
                           field("holder_id", x.holder_id),
                           field("number", x.number), field("was_running", tag),
                           field("ending", x.ending), field("note", x.note))

// `prefix` and `work_ids` were added to this message later, and no original
// field has room for the flag bit that extended_fields needs. So they are
// appended to `work_id`, each after a NUL.
template <class Inspector>
inspect_result<Inspector> inspect(Inspector& f, reset_request& x) {
  auto names = x.work_id;
  if (!x.prefix.empty() || !x.work_ids.empty())
    names += '\0' + x.prefix;
  for (auto& id : x.work_ids)
    names += '\0' + id;
  auto apply = [&] {
    return fields(f, x, field("work_id", names), field("by", x.by),
                  field("reason", x.reason));
  };
  if constexpr (is_loading<Inspector>) {
    auto result = apply();
    std::size_t at = 0;
    auto next = [&] {
      auto end = std::min(names.find('\0', at), names.size());
      auto start = std::min(std::exchange(at, end + 1), end);
      return names.substr(start, end - start);
    };
    x.work_id = next();
    x.prefix = next();
    for (x.work_ids.clear(); at <= names.size();)
      x.work_ids.push_back(next());
    return result;
  } else {
    return apply();
  }
}
LEASEHOLD_INSTANTIATE_INSPECT(LEASEHOLD_INSPECT_LINKAGE, reset_request)

LEASEHOLD_INSPECT(reset_unit, field("work_id", x.work_id),
                  field("code", x.code), field("detail", x.detail),
                  field("is_changed", x.is_changed),
                  field("failures", x.failures))
LEASEHOLD_INSPECT_EXTENDED(reset_report, x.is_changed,
                           (field("units", x.units)), field("is_changed", tag),
                           field("failures", x.failures))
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
LEASEHOLD_INSPECT(slot_recall, field("code", x.code), field("detail", x.detail))
LEASEHOLD_INSPECT(slot_is, field("index", x.index), field("phase", x.phase),
                  field("yielded", x.yielded))
LEASEHOLD_INSPECT(slot_sleeps, field("index", x.index), field("pause", x.pause),
                  field("cause", x.cause))
LEASEHOLD_INSPECT(slot_give_back, field("number", x.number),
                  field("code", x.code), field("detail", x.detail))
LEASEHOLD_INSPECT(slot_interrupt, field("number", x.number),
                  field("code", x.code), field("detail", x.detail))
LEASEHOLD_INSPECT(drop_hold, field("hold", x.hold), field("what", x.what))
LEASEHOLD_INSPECT(slot_yields, field("number", x.number))
LEASEHOLD_INSPECT(run_once, field("call", x.call))
LEASEHOLD_INSPECT(run_report, field("tok", x.tok), field("code", x.code),
                  field("also", x.also), field("detail", x.detail),
                  field("recorded", x.recorded), field("lost", x.lost))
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

} // namespace internal

} // namespace leasehold

#undef LEASEHOLD_INSPECT
#undef LEASEHOLD_INSPECT_EXTENDED

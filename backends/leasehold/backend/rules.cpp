// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/rules.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/backend/due.hpp"
#include "leasehold/backend/history_text.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::backend {

namespace {

outcome answer(ec code, std::int64_t now, const record& rec) {
  return {.code = code,
          .number = rec.number,
          .now_us = now,
          .expires_us = rec.expires_us};
}

/// A success, with what the previous holder has left.
outcome answer_with_prior(std::int64_t now, const record& rec) {
  auto result = answer(ec::none, now, rec);
  result.previous = {rec.state, rec.previous_exit, rec.previous_holder_id,
                     rec.previous_reason};
  return result;
}

row plain_row(const record& rec) {
  row result;
  result.holder_id = rec.holder_id;
  result.number = rec.number;
  result.expires_us = rec.expires_us;
  result.acquired_us = rec.acquired_us;
  result.updated_us = rec.updated_us;
  result.exit = rec.exit;
  result.previous_exit = rec.previous_exit;
  result.previous_holder_id = rec.previous_holder_id;
  if (rec.state)
    result.state_bytes = rec.state->size();
  else if (rec.external_state_bytes != 0)
    result.state_bytes = rec.external_state_bytes;
  return result;
}

/// The history entry for the record's own run. Returns nothing if the history
/// already has that entry, or the grant is unused.
std::optional<internal::stored_entry> newest_run(const record& rec) {
  if (rec.is_recorded || rec.details.reason == release_reason::unused)
    return std::nullopt;
  auto shown = plain_row(rec);
  shown.details.reason = rec.details.reason;
  auto result = internal::stored_entry_of(shown);
  result.note = rec.note;
  return result;
}

void keep_run(record& rec, const internal::stored_entry& run,
              std::uint32_t history_runs) {
  if (history_runs == 0)
    return;
  auto text = to_text(run);
  rec.past_runs = internal::first_lines(text + rec.past_runs, history_runs - 1);
  if (!rec.released()
      || (rec.exit == exit_mode::abandoned && run.reason.empty()))
    rec.last_failed_run = std::move(text);
}

void annotate(record& rec, const operation& op) {
  if (rec.number == op.number && rec.holder_id == op.holder_id
      && !rec.released()) {
    rec.note = op.note;
    if (!op.standing.empty())
      rec.standing = op.standing;
  }
  for (auto* entries : {&rec.past_runs, &rec.last_failed_run})
    *entries = internal::with_loss(*entries, op.number, op.note);
}

outcome acquire(record& rec, std::int64_t& last_number, const operation& op,
                std::int64_t now, std::uint32_t history_runs) {
  auto fresh = !rec.exists();
  auto free_since = rec.expires_us;
  if (!fresh && rec.is_held(now)) {
    if (op.request != 0 && rec.request == op.request
        && rec.holder_id == op.holder_id)
      return answer_with_prior(now, rec);
    auto result = answer(ec::lease_held, now, rec);
    result.holder_id = rec.holder_id;
    return result;
  }
  auto is_retired = rec.last_exit() == exit_mode::retired;
  if (op.skips_retired && is_retired)
    return internal::refuse_retired(rec.number, rec.holder_id, now);
  auto& details = rec.details;
  auto is_handed_over = details.reason == release_reason::handover;
  internal::past_runs past{details.success_began_us, details.success_ended_us,
                           is_handed_over ? rec.updated_us : rec.acquired_us,
                           rec.schedule, is_retired};
  if (auto refusal = internal::refuse_unless_due(op.due, past, now))
    return std::move(*refusal);
  if (auto run = newest_run(rec); run && !fresh)
    keep_run(rec, *run, history_runs);
  rec.note.clear();
  rec.is_recorded = false;
  // An unused grant ran no work, so the record keeps the holder before it as
  // the previous one.
  if (!fresh && details.reason != release_reason::unused) {
    rec.previous_exit = rec.last_exit();
    rec.previous_holder_id = rec.holder_id;
    rec.previous_reason = details.reason;
  }
  details.reason = op.reason;
  details.contact = op.contact;
  if (op.due.schedule != 0)
    rec.schedule = op.due.schedule;
  rec.holder_id = op.holder_id;
  rec.number = ++last_number;
  rec.request = op.request;
  rec.sequence = 0;
  rec.expires_us = now + op.ttl.count();
  rec.acquired_us = now;
  rec.updated_us = now;
  rec.exit = exit_mode::none;
  auto result = answer_with_prior(now, rec);
  result.free_since_us = free_since;
  return result;
}

outcome checkpoint(record& rec, const operation& op, std::int64_t now) {
  if (rec.released())
    return answer(ec::lease_expired, now, rec);
  if (op.sequence == 0 || op.sequence > rec.sequence) {
    rec.state = op.state && !op.state->empty() ? op.state : std::nullopt;
    rec.external_state_bytes = 0;
    rec.sequence = std::max(rec.sequence, op.sequence);
  }
  rec.expires_us = std::max<std::int64_t>(rec.expires_us, now + op.ttl.count());
  rec.updated_us = now;
  return answer(ec::none, now, rec);
}

outcome renew(record& rec, const operation& op, std::int64_t now) {
  if (rec.released() || rec.expires_us <= now)
    return answer(ec::lease_expired, now, rec);
  rec.expires_us = std::max<std::int64_t>(rec.expires_us, now + op.ttl.count());
  rec.updated_us = now;
  return answer(ec::none, now, rec);
}

outcome release(record& rec, const operation& op, std::int64_t now) {
  if (op.is_repeat && rec.exit == op.exit)
    return answer(ec::none, now, rec);
  if (rec.released() || rec.expires_us <= now)
    return answer(ec::lease_expired, now, rec);
  if (op.clears_state) {
    rec.state.reset();
    rec.external_state_bytes = 0;
  }
  rec.exit = op.exit;
  rec.details.reason = op.reason;
  rec.note = op.note;
  if (!op.standing.empty())
    rec.standing = op.standing;
  if (internal::is_success(op.exit, op.reason)) {
    rec.details.success_began_us = rec.acquired_us;
    rec.details.success_ended_us = now;
  }
  rec.expires_us = now - 1000;
  rec.updated_us = now;
  return answer(ec::none, now, rec);
}

outcome fence(record& rec, std::int64_t& last_number, const operation& op,
              std::int64_t now, std::uint32_t history_runs) {
  if (rec.released())
    return answer(ec::lease_expired, now, rec);
  if (auto run = newest_run(rec)) {
    if (rec.is_held(now))
      run->exit = internal::broken_exit;
    run->note = op.note + '&' + run->note;
    run->expires_us = std::min(rec.expires_us, now);
    keep_run(rec, *run, history_runs);
  }
  rec.is_recorded = history_runs != 0;
  rec.number = ++last_number;
  rec.details.contact.clear();
  rec.request = 0;
  rec.sequence = 0;
  rec.expires_us
    = std::min<std::int64_t>(rec.expires_us, now + reach_of_fence(op).count());
  rec.updated_us = now;
  auto result = answer(ec::none, now, rec);
  result.number = op.number;
  return result;
}

row to_row(const std::string& work_id, const record& rec,
           const list_query& query, std::int64_t now) {
  auto result = plain_row(rec);
  result.work_id = work_id;
  if (query.with_state
      && (!query.only_small_states || result.state_bytes <= small_state_bytes))
    result.state = rec.state;
  if (query.with_history) {
    auto run = newest_run(rec);
    result.history = ((run ? to_text(*run) : "") + rec.past_runs)
                       .append(internal::failure_separator)
                       .append(rec.last_failed_run);
    result.standing = rec.standing;
  }
  if (query.with_details) {
    result.details = rec.details;
    if (!rec.is_held(now))
      result.details.contact.clear();
  }
  return result;
}

} // namespace

outcome apply_operation(record& rec, std::int64_t& last_number,
                        const operation& op, std::int64_t now,
                        std::uint32_t history_runs) {
  if (op.kind == op_kind::acquire)
    return acquire(rec, last_number, op, now, history_runs);
  if (op.kind == op_kind::annotate) {
    if (rec.exists())
      annotate(rec, op);
    return {};
  }
  if (!rec.exists() || rec.number != op.number || rec.holder_id != op.holder_id)
    return answer(ec::fenced, now, {});
  switch (op.kind) {
    case op_kind::read:
      return answer_with_prior(now, rec);
    case op_kind::checkpoint:
      return checkpoint(rec, op, now);
    case op_kind::renew:
      return renew(rec, op, now);
    case op_kind::release:
      return release(rec, op, now);
    case op_kind::fence:
      return fence(rec, last_number, op, now, history_runs);
    default: {
      auto result = answer(ec::none, now, rec);
      rec = {};
      return result;
    }
  }
}

bool is_swept(std::string_view work_id, const record& rec,
              const sweep_query& query, std::int64_t now) {
  if (now - rec.updated_us <= query.retention.count() || rec.is_held(now))
    return false;
  auto last = rec.last_exit();
  if (rec.exit == exit_mode::retired || last == exit_mode::retired)
    return true;
  auto outlives_holder
    = fleet::is_wish_record(work_id) || fleet::is_entity_record(work_id);
  return query.include_expired && !outlives_holder
         && (last == exit_mode::expired
             || (last == exit_mode::none && !rec.released()));
}

std::string first_work_id(const list_query& query) {
  const auto& start = internal::start_of(query);
  return query.after.empty() ? start : std::max(start, query.after + '\0');
}

bool add_row(listing& to, const list_query& query, const std::string& work_id,
             const record& rec) {
  if (internal::ends_listing(query, to, work_id))
    return false;
  to.rows.push_back(to_row(work_id, rec, query, to.now_us));
  return true;
}

} // namespace leasehold::backend

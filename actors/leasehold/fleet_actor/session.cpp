// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet_actor/session.hpp"

#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/conversation/outage.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/fleet/unit_list.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/lease/refusals.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/support/digest.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/unit/past.hpp"
#include "leasehold/unit/removal.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

using namespace std::chrono_literals;

void session::raise(internal::failure why) const {
  if (why.detail.empty())
    why.detail = explain(why.code);
  if (!warning_.empty())
    why.detail.append("; ").append(warning_);
  throw blocking::failure{std::move(why)};
}

bool session::is_still_in_force(const wish& x) {
  return std::ranges::count(to_view(list(view_query())).wishes, x) > 0;
}

void session::through_outage(const std::function<void()>& step) {
  constexpr duration pause = 500ms;
  internal::outage<duration> so_far;
  // Only the pauses count, since this session has no clock.
  for (duration paused{0};; paused += pause) {
    try {
      return step();
    } catch (const blocking::failure& why) {
      if (!so_far.calls_for_repeat(why, {.limit = outage_limit_}, 0s, paused)) {
        outage_limit_ = 0s;
        throw;
      }
    }
    was_down_ = true;
    sleep(pause);
  }
}

backend::listing session::list(const backend::list_query& query) {
  backend::listing got;
  through_outage([&] { got = or_throw(store_.list(query)); });
  now_us_ = got.now_us;
  if (std::exchange(was_down_, false))
    returned_us_ = now_us_;
  internal::undo_operator_lapses(got);
  return got;
}

std::optional<backend::row> session::read_past(const std::string& work_id) {
  auto rows = list(internal::past_query(work_id)).rows;
  return rows.empty() ? std::nullopt : std::optional{std::move(rows.front())};
}

void session::each_row(std::vector<std::string> work_ids,
                       const backend::list_query& parts,
                       const row_finder::on_row& visit) {
  for (row_finder finder{std::move(work_ids)}; !finder.done();)
    finder.take(list(finder.query(parts)), visit);
}

void session::each_past(std::vector<std::string> work_ids,
                        const row_finder::on_row& visit) {
  each_row(std::move(work_ids), {.with_details = true, .with_history = true},
           visit);
}

void session::each_unit(const std::string& prefix,
                        const std::function<void(const backend::row&)>& visit) {
  for (backend::list_query query{.prefix = prefix, .limit = page_rows};;) {
    auto page = list_without_entities(
      query, [this](const backend::list_query& x) { return list(x); });
    for (auto& x : page.rows)
      if (!is_hidden(x))
        visit(x);
    if (page.rows.size() < page_rows)
      return;
    query.after = page.rows.back().work_id;
  }
}

void session::write(wish& x, duration period, const std::string& warning) {
  // If our lease on the request's record expired before the write, a pool that
  // saw it expired may still delete the record with that token. So write again,
  // which gives the record a new token.
  through_outage([&] {
    for (int tries = 0; tries < 3; ++tries) {
      auto tok = lock(x);
      auto locked_us = tok.expires_us() - writer_ttl.count();
      if (x.since_us == 0)
        x.since_us = locked_us;
      x.until_us = period == 0s ? 0 : locked_us + period.count();
      if (unlock(tok, encode(x), warning))
        return;
    }
  });
}

void session::withdraw(const wish& x) {
  auto tok = lock(x);
  unlock(tok, std::nullopt, warning_);
  // The deletion may fail, since not every database role may delete. That does
  // no harm, because the record is now empty, and readers ignore it.
  apply(backend::operation::forget(tok));
}

void session::rest(std::size_t rows) {
  sleep(50ms + 100us * static_cast<std::int64_t>(rows));
}

void session::sleep(duration time) {
  if (!wait_(time))
    throw blocking::failure{ec::cancelled, ec::none, "the wait was cancelled"};
}

backend::outcome session::apply(const backend::operation& op) {
  auto got = store_.execute({&op, 1}).front();
  internal::undo_operator_lapse(got.previous);
  return got;
}

std::optional<borrowed_lease> session::borrow(const backend::row& record,
                                              const std::string& by) {
  auto op = backend::operation::acquire(
    record.work_id, internal::operator_holder(by, record.exit), writer_ttl, 0,
    {.skips_retired = record.exit != exit_mode::retired, .is_run = false});
  auto got = apply(op);
  if (got.code == ec::lease_held || got.also == ec::retire)
    return std::nullopt;
  auto tok = internal::token_access::make(op.work_id, op.holder_id,
                                          or_throw(got).number, 0);
  if (internal::is_unchanged(record, got))
    return borrowed_lease{
      tok, got.previous,
      internal::ledger_of(record, got.previous, internal::to_time(got.now_us))};
  or_throw(apply(internal::undo(tok, got.previous.exit)));
  return std::nullopt;
}

void session::write_history_mark(const borrowed_lease& lease,
                                 const run_note& note) {
  or_throw(apply(internal::release_with_history_mark(
    lease.tok, lease.found.exit, note, lease.ledger)));
}

void session::withdraw_after(const wish& x,
                             const std::function<void()>& steps) {
  auto why = failure_in(steps);
  failure_in([&] {
    if (x.since_us != 0 && is_still_in_force(x))
      withdraw(x);
  });
  if (why)
    throw blocking::failure{*why};
}

backend::outcome session::acquire_within(const backend::operation& op,
                                         duration limit) {
  auto got = apply(op);
  for (auto end = got.now_us + limit.count();
       got.code == ec::lease_held && got.now_us < end; got = apply(op))
    rest();
  return got;
}

token session::lock(const wish& x) {
  auto op = backend::operation::acquire(record_id(x), writer_of(x), writer_ttl);
  auto got = or_throw(acquire_within(op, 2 * writer_ttl));
  return internal::token_access::make(op.work_id, op.holder_id, got.number,
                                      got.expires_us);
}

bool session::unlock(const token& tok, std::optional<std::string> state,
                     const std::string& warning) {
  // Without a state, the operator's request is being withdrawn. Its record is
  // then retired, because cleanup deletes such records only if they are
  // retired.
  auto mode = state ? exit_mode::finished : exit_mode::retired;
  auto got
    = apply(backend::operation::checkpoint(tok, writer_ttl, std::move(state)));
  if (got.ok() || is_outage(got.code))
    warning_ = warning;
  or_throw(got);
  or_throw(apply(backend::operation::release(tok, mode)));
  return got.now_us <= tok.expires_us();
}

std::optional<blocking::failure>
failure_in(const std::function<void()>& steps) {
  try {
    steps();
    return std::nullopt;
  } catch (const blocking::failure& why) {
    return why;
  }
}

void reject(std::string detail) {
  throw blocking::failure{ec::invalid_argument, ec::none, std::move(detail)};
}

void check_text(const char* what, const std::string& text) {
  if (auto checked = internal::check_identifier(what, text);
      !checked && !text.empty())
    reject(checked.error().detail);
}

void check_period(const char* what, duration x) {
  if (x < 0s || x > internal::max_duration)
    reject(std::string{what} + " " + internal::format_duration(x)
           + " is out of range; use 0 to 100 years");
}

void check_work_id(std::string_view id) {
  if (auto why = internal::check_work_id(id))
    reject(detail_of(why));
}

std::string trigger_subject(const wish& x) {
  if (x.units.size() <= 1)
    return x.units.empty() ? "" : x.units.begin()->first;
  std::uint64_t digest = 0;
  for (auto& each : x.units)
    digest += internal::digest_of(each.first);
  auto rest = " and group " + internal::hex_digits(digest);
  return std::string{
           internal::utf8_prefix(x.units.begin()->first,
                                 internal::max_identifier_bytes - rest.size())}
         + rest;
}

bool is_member(const view& all, std::string_view holder_id) {
  return std::ranges::contains(all.members, holder_id, &member::holder_id);
}

} // namespace leasehold::fleet

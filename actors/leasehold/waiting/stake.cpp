// SPDX-License-Identifier: Apache-2.0
#include "leasehold/waiting/stake.hpp"

#include "leasehold/outbox/outage_wait.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/support/request_id.hpp"
#include "leasehold/support/shared_holder.hpp"
#include "leasehold/waiting/beacons.hpp"
#include "leasehold/waiting/refusals.hpp"

namespace leasehold::internal {

namespace {

using backend::operation;

token granted_by(const operation& op, const backend::outcome& got) {
  return token_access::make(op.work_id, op.holder_id, got.number,
                            got.expires_us);
}

/// Only those with the same suffix join a token.
std::string_view suffix_of_holder(const line_claim& claim) {
  return claim.reads ? shared_suffix : claim.is_joint() ? places_suffix : "";
}

/// A list that lacks a record which this process has written is out of date.
bool shows_record(const backend::listing& got, const token& own) {
  return std::ranges::contains(got.rows, own.work_id(), &backend::row::work_id);
}

/// Success, or the failure of an outcome or a listing.
template <class Answer>
fallible<> success_of(const Answer& got) {
  if (got.code != ec::none)
    return std::unexpected{to_failure(got)};
  return {};
}

/// As `success_of`, but it is also a success that the lease was gone already.
fallible<> absence_of(const backend::outcome& got) {
  return is_released(got.code) ? fallible<>{} : success_of(got);
}

} // namespace

stake::stake(record_calls& calls, line_claim wanted, lease_terms_ptr own_terms)
  : terms(std::move(own_terms)), claim(std::move(wanted)), calls_(calls) {
  // nop
}

patience stake::usual_patience() const {
  return {.limit = outage_wait::doubt_limit(terms->ttl),
          .overruled_by = &if_abandoned_};
}

operation stake::new_beacon(fleet::beacon_kind kind, duration ttl) const {
  auto& random = *calls_.options.random;
  auto work_id
    = fleet::beacon_work_id({name_, lock.number(), kind}, random.next());
  return operation::acquire(std::move(work_id), calls_.options.holder_id, ttl,
                            new_request_id(random), {.is_run = false});
}

lease_window_ptr stake::window_of(const record_calls::answer& got) const {
  const auto& own = got.outcomes.front();
  return std::make_shared<lease_window>(
    *calls_.options.clock,
    got.sent + terms->window_of_grant(duration{own.expires_us - own.now_us}));
}

stake_verdict stake::changing() const {
  return {.why = {.code = ec::lease_held,
                  .detail = printable(name_)
                            + " is being opened or closed by others who share "
                              "it; try again"},
          .is_changing = true};
}

// -- entering -----------------------------------------------------------------

task<stake_verdict> stake::enter(const backend::listing& before,
                                 std::int64_t barred, bool outlasts_outages) {
  auto how = usual_patience();
  if (outlasts_outages)
    how.limit = terms->ttl;
  // While nothing can have been written, the caller decides about an outage.
  auto in_doubt = how;
  in_doubt.needs_doubt = true;

  // Open the lock, or learn the token of those who have.
  auto op = operation::acquire(
    name_, calls_.options.holder_id + std::string{suffix_of_holder(claim)},
    terms->ttl, new_request_id(*calls_.options.random), {.is_run = false});
  auto got = co_await calls_.execute(op, in_doubt);
  const auto& own = got.outcomes.front();
  is_opener_ = own.ok();
  if (is_opener_) {
    lock = granted_by(op, own);
    window = window_of(got);
    exit_ = own.previous.exit;
    // These beacons are older than the grant, so their tokens are gone.
    for (const auto& x : before.rows)
      if (fleet::is_hidden(x) && fleet::beacon_in(x.work_id).lock == name_)
        calls_.drop(fleet::token_of_row(x));
  } else if (own.code != ec::lease_held) {
    co_return {.why = to_failure(own)};
  } else if (auto joined = join(own, before, barred); !joined.admits()) {
    co_return joined;
  }

  auto verdict = co_await secure(got.is_repeat, how);
  if (!verdict.admits()) {
    // The call that has just failed has used up the time for an outage.
    if (is_outage(verdict.why.code))
      abandon([](const failure&) { return false; });
    std::ignore = co_await leave();
  }
  co_return verdict;
}

stake_verdict stake::join(const backend::outcome& refusal,
                          const backend::listing& before, std::int64_t barred) {
  // A token without a beacon may belong to a `break`, or be about to be undone.
  auto seen = view_of_beacons(before, name_, refusal.number, before.now_us);
  auto may_join = claim.is_joint() && refusal.number != barred
                  && refusal.holder_id.ends_with(suffix_of_holder(claim));
  if (!may_join || !seen.has_had_reader || seen.is_closing || !seen.is_whole)
    return {.why = {.code = ec::lease_held,
                    .detail = describe_holder(name_, refusal)},
            .is_changing = may_join || refusal.holder_id.empty(),
            .number = refusal.number,
            .left = duration{refusal.expires_us - refusal.now_us}};
  lock = token_access::make(name_, refusal.holder_id, refusal.number,
                            refusal.expires_us);
  return {};
}

task<stake_verdict> stake::secure(bool has_met_outage, patience how) {
  // Nobody joins a single place, so it needs no beacon.
  if (!claim.is_joint()) {
    if (is_abandoned())
      co_return changing();
    if (window->held())
      co_return {};
    co_return verdict_on_renewal(co_await renew(how));
  }

  // Write the beacon.
  auto op = new_beacon(fleet::beacon_kind::reading, terms->ttl);
  auto written = co_await calls_.execute(op, how);
  const auto& own = written.outcomes.front();
  if (!own.ok())
    co_return {.why = to_failure(own)};
  beacon = granted_by(op, own);
  if (is_abandoned())
    co_return changing();
  // Nobody could join before an opener's beacon, so nobody can be closing,
  // unless an earlier attempt at that beacon has come and gone.
  if (is_opener_ && !has_met_outage && !written.is_repeat && window->held())
    co_return {};
  // A renewal counts only if it is confirmed within this window. Otherwise
  // another process may have seen the beacon lapsed before it was committed.
  window = window_of(written);

  // Look for a process that is closing the lock.
  auto got = co_await calls_.list(beacon_query(name_), how);
  if (got.code != ec::none)
    co_return {.why = to_failure(got)};
  auto seen = view_of_beacons(got, name_, lock.number(), got.now_us);
  if (seen.is_closing || !seen.is_whole || !shows_record(got, beacon))
    co_return changing();

  // Make sure that the token has lasted until now.
  auto renewed = co_await renew(how);
  co_return verdict_on_renewal(renewed);
}

stake_verdict stake::verdict_on_renewal(const fallible<>& renewed) const {
  if (renewed)
    return {};
  const auto& why = renewed.error();
  if (why.code == ec::fenced || why.code == ec::lease_expired)
    return changing();
  if (why.code == ec::lease_window_exhausted || is_outage(why.code)
      || is_opener_)
    return {.why = why};
  return {.why
          = {.code = ec::lease_held,
             .detail = printable(name_) + " is held by "
                       + printable(lock.holder_id())
                       + ", whom this process may not join: " + why.detail},
          .number = lock.number(),
          .is_barred = true};
}

// -- holding ------------------------------------------------------------------

task<stake_verdict> stake::admit() {
  auto confirmed = co_await confirm();
  if (confirmed)
    co_return {};
  if (!window->held())
    co_return changing();
  co_return {.why = confirmed.error()};
}

awaited<fallible<>> stake::confirm() {
  awaited<fallible<>> result;
  unconfirmed_.emplace_back(result.callback());
  if (!is_renewing_)
    calls_.start(renew_for_all(shared_from_this()));
  return result;
}

task<> stake::renew_for_all(stake_ptr self) {
  auto callers = std::exchange(self->unconfirmed_, {});
  self->is_renewing_ = true;
  auto renewed = co_await self->renew(self->usual_patience());
  self->is_renewing_ = false;
  if (!self->unconfirmed_.empty())
    self->calls_.start(renew_for_all(self));
  for (const auto& each : callers)
    each(renewed);
}

task<fallible<>> stake::renew(patience how) {
  std::vector ops{operation::renew(lock, terms->ttl)};
  if (!beacon.empty())
    ops.push_back(operation::renew(beacon, terms->ttl));
  // With a request ID, they need no connection of their own; see session_map.
  for (auto& op : ops)
    op.request = new_request_id(*calls_.options.random);
  auto got = co_await calls_.execute(std::move(ops), how);
  const auto& all = got.outcomes;
  const auto& worst = all.front().ok() ? all.back() : all.front();
  if (worst.code == ec::fenced)
    window->lose(ec::fenced);
  else if (worst.code == ec::lease_expired)
    window->lose(ec::lease_window_exhausted);
  else if (worst.ok() && !window->extend(got.sent + terms->window()))
    co_return fail_with(window->why_lost(),
                        "the share of " + printable(name_)
                          + " was confirmed after its window had closed; use a "
                            "longer ttl");
  co_return success_of(worst);
}

// -- leaving ------------------------------------------------------------------

task<fallible<>> stake::drop_beacon() {
  if (beacon.empty())
    co_return {};
  auto got
    = co_await calls_.execute(operation::forget(beacon), usual_patience());
  co_return absence_of(got.outcomes.front());
}

task<fallible<>> stake::leave() {
  const auto how = usual_patience();
  if (!claim.is_joint()) {
    auto got = co_await calls_.execute(undo(lock, exit_), how);
    const auto& own = got.outcomes.front();
    // After an outage, an earlier attempt may have succeeded.
    co_return got.is_repeat ? absence_of(own) : success_of(own);
  }

  // Once the beacon is gone, another process may release the token. So only an
  // earlier read tells whether the token has lasted until now.
  auto read = co_await calls_.execute(operation::read(lock), how);
  const auto& own = read.outcomes.front();
  if (!own.ok()) {
    std::ignore = co_await drop_beacon();
    co_return success_of(own);
  }
  exit_ = own.previous.exit;
  auto left = std::max(duration{own.expires_us - own.now_us}, duration::zero());

  // A first look can only save the closing beacon, and an opener is mostly
  // alone. So it deletes its beacon in the request that writes the closing one.
  std::vector<operation> deletion;
  if (is_opener_ && !beacon.empty()) {
    deletion.push_back(operation::forget(beacon));
  } else {
    auto dropped = co_await drop_beacon();
    if (!dropped)
      co_return dropped;
    auto got = co_await calls_.list(beacon_query(name_), how);
    if (got.code != ec::none)
      co_return success_of(got);
    if (!view_of_beacons(got, name_, lock.number(), got.now_us).readers.empty())
      co_return {};
  }
  co_return co_await close_lock(left, std::move(deletion));
}

task<fallible<>> stake::close_lock(duration lock_left,
                                   std::vector<operation> ops) {
  const auto how = usual_patience();

  // Write the closing beacon. It outlasts the token, so that no sweep deletes
  // it too early.
  ops.push_back(new_beacon(fleet::beacon_kind::closing,
                           std::min(lock_left + terms->ttl, max_duration)));
  auto written = co_await calls_.execute(ops, how);
  const auto& own = written.outcomes.back();
  if (!own.ok()) {
    if (ops.size() > 1 && !is_released(written.outcomes.front().code))
      co_return success_of(written.outcomes.front());
    // A sealed store grants no beacon. The token then lapses, but the reader
    // has done all that it can.
    co_return is_outage(own.code) ? success_of(own) : fallible<>{};
  }
  auto closing = granted_by(ops.back(), own);

  // Look again, and release the token if no reader has come. A replica that
  // lags would show renewed beacons as lapsed by its own clock.
  auto got = co_await calls_.list(beacon_query(name_), how);
  auto seen = view_of_beacons(got, name_, lock.number(),
                              std::min(own.now_us, got.now_us));
  if (got.code == ec::none && seen.readers.empty() && seen.is_whole
      && shows_record(got, closing)) {
    auto released = co_await calls_.execute(undo(lock, exit_), how);
    // A release in doubt may yet arrive, so the closing beacon stays.
    if (!is_released(released.outcomes.front().code))
      co_return success_of(released.outcomes.front());
  }
  co_await calls_.execute(operation::forget(closing), how);
  co_return success_of(got);
}

} // namespace leasehold::internal

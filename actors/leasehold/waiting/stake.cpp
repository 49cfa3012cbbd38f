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
std::string_view suffix_of_share(const line_claim& claim) {
  return claim.reads ? shared_suffix : claim.is_joint() ? places_suffix : "";
}

caf::error error_of_list(const backend::listing& got) {
  return fail(got.code, got.detail, got.also);
}

/// A list that lacks a record which this process has written is out of date.
bool shows_record(const backend::listing& got, const token& own) {
  return std::ranges::contains(got.rows, own.work_id(), &backend::row::work_id);
}

} // namespace

stake::stake(record_calls& calls, line_claim wanted, lease_terms_ptr own_terms)
  : terms(std::move(own_terms)), claim(std::move(wanted)), calls_(calls) {
  // nop
}

void stake::abandon(record_calls::patience repeats) {
  patience_ = std::move(repeats);
}

record_calls::patience stake::patience() {
  const auto* clock = calls_.options.clock;
  return [self = shared_from_this(), clock,
          until = clock->now()
                  + (outlasts_outages && on_verdict_
                       ? terms->ttl
                       : outage_wait::doubt_limit(terms->ttl))](
           const caf::error& why) {
    self->has_met_outage_ = true;
    return self->patience_ ? self->patience_(why) : clock->now() < until;
  };
}

operation stake::new_beacon(fleet::beacon_kind kind, duration ttl) const {
  auto& random = *calls_.options.random;
  auto work_id
    = fleet::beacon_work_id({name_, lock.number(), kind}, random.next());
  return operation::acquire(std::move(work_id), calls_.options.holder_id, ttl,
                            new_request_id(random), {.is_run = false});
}

entry_verdict stake::changing() const {
  return {fail(ec::lease_held, printable(name_)
                                 + " is being opened or closed by others "
                                   "who share it; try again"),
          true};
}

// -- entering -----------------------------------------------------------------

void stake::enter(const backend::listing& before, std::int64_t barred,
                  on_verdict then) {
  on_verdict_ = std::move(then);
  auto holder = calls_.options.holder_id + std::string{suffix_of_share(claim)};
  lock = token_access::make(name_, holder, 0, 0);
  // While nothing can have been written, the caller decides about an outage.
  auto repeats = [ask = patience(), is_in_doubt = std::make_shared<bool>()](
                   const caf::error& why) {
    *is_in_doubt = *is_in_doubt || why == ec::unknown_outcome;
    return *is_in_doubt && ask(why);
  };
  calls_.execute({operation::acquire(name_, holder, terms->ttl,
                                     new_request_id(*calls_.options.random),
                                     {.is_run = false})},
                 repeats, next(&stake::write_beacon, barred, before));
}

lease_window_ptr stake::window_of(const backend::outcome& got,
                                  window_time sent) const {
  return std::make_shared<lease_window>(
    *calls_.options.clock,
    sent + terms->window_of_grant(duration{got.expires_us - got.now_us}));
}

void stake::write_beacon(std::int64_t barred, const backend::listing& before,
                         record_calls::outcomes& got, window_time sent) {
  auto& own = got.front();
  is_opener_ = own.ok();
  if (is_opener_) {
    lock
      = token_access::make(name_, lock.holder_id(), own.number, own.expires_us);
    window = window_of(own, sent);
    exit_ = own.previous.exit;
    // These beacons are older than the grant, so their tokens are gone.
    for (const auto& x : before.rows)
      if (fleet::is_hidden(x) && fleet::beacon_in(x.work_id).lock == name_)
        calls_.drop(fleet::token_of_row(x));
    if (!claim.is_joint())
      return patience_        ? turn_back(changing())
             : window->held() ? conclude_entry({})
                              : confirm(next(&stake::conclude_entry));
  } else if (own.code != ec::lease_held) {
    return std::exchange(on_verdict_, nullptr)({to_error(own)});
  } else {
    // A token without a beacon may belong to a `break`, or be about to be
    // undone.
    auto seen = view_of_beacons(before, name_, own.number, before.now_us);
    auto may_join = claim.is_joint() && own.number != barred
                    && own.holder_id.ends_with(suffix_of_share(claim));
    if (!may_join || !seen.has_had_reader || seen.is_closing || !seen.is_whole)
      return std::exchange(on_verdict_, nullptr)(
        {fail(ec::lease_held, describe_holder(name_, own)),
         may_join || own.holder_id.empty(), own.holder_id, own.number,
         duration{own.expires_us - own.now_us}});
    lock = token_access::make(name_, own.holder_id, own.number, own.expires_us);
  }
  auto op = new_beacon(fleet::beacon_kind::reading, terms->ttl);
  calls_.execute({op}, patience(), next(&stake::look_for_closing, op));
}

void stake::look_for_closing(const operation& op, record_calls::outcomes& got,
                             window_time sent) {
  auto& own = got.front();
  if (!own.ok())
    return turn_back({to_error(own)});
  beacon = granted_by(op, own);
  if (patience_)
    return turn_back(changing());
  // Nobody could join before an opener's beacon, so nobody can be closing,
  // unless an earlier attempt at that beacon has come and gone.
  if (is_opener_ && !has_met_outage_ && window->held())
    return conclude_entry({});
  // A renewal counts only if it is confirmed within this window. Otherwise
  // another process may have seen the beacon lapsed before it was committed.
  window = window_of(own, sent);
  calls_.list(beacon_query(name_), patience(), next(&stake::renew_both));
}

void stake::renew_both(backend::listing& got) {
  if (got.code != ec::none)
    return turn_back({error_of_list(got)});
  auto seen = view_of_beacons(got, name_, lock.number(), got.now_us);
  if (seen.is_closing || !seen.is_whole || !shows_record(got, beacon))
    return turn_back(changing());
  confirm(next(&stake::conclude_entry));
}

void stake::conclude_entry(const caf::error& why) {
  auto code = code_of(why);
  if (!why)
    std::exchange(on_verdict_, nullptr)({});
  else if (code == ec::fenced || code == ec::lease_expired)
    turn_back(changing());
  else if (code == ec::lease_window_exhausted || is_outage(code) || is_opener_)
    turn_back({why});
  else
    turn_back({.why = fail(
                 ec::lease_held,
                 printable(name_) + " is held by " + printable(lock.holder_id())
                   + ", whom this process may not join: " + detail_of(why)),
               .number = lock.number(),
               .is_barred = true});
}

void stake::turn_back(entry_verdict why) {
  // The call that has just failed has used up the time for an outage.
  if (is_outage(code_of(why.why)))
    patience_ = record_calls::never;
  leave([then = std::exchange(on_verdict_, nullptr),
         why = std::move(why)](const caf::error&) { then(why); });
}

// -- holding ------------------------------------------------------------------

void stake::admit(on_verdict then) {
  confirm([self = shared_from_this(),
           then = std::move(then)](const caf::error& why) {
    then(why && !self->window->held() ? self->changing() : entry_verdict{why});
  });
}

void stake::confirm(on_end then) {
  if (auto later = unconfirmed_.lock())
    later->push_back(std::move(then));
  else
    send_confirmation({std::move(then)});
}

void stake::send_confirmation(std::vector<on_end> callers) {
  auto later = std::make_shared<std::vector<on_end>>();
  unconfirmed_ = later;
  auto then = [this, self = shared_from_this(), callers = std::move(callers),
               later](auto& got, window_time sent) {
    auto& worst = got.front().ok() ? got.back() : got.front();
    auto why = worst.ok() ? caf::error{} : to_error(worst);
    if (why == ec::fenced)
      window->lose(ec::fenced);
    else if (why == ec::lease_expired)
      window->lose(ec::lease_window_exhausted);
    else if (!why && !window->extend(sent + terms->window()))
      why = fail(window->why_lost(),
                 "the share of " + printable(name_)
                   + " was confirmed after its window had closed; use a "
                     "longer ttl");
    unconfirmed_.reset();
    if (!later->empty())
      send_confirmation(std::move(*later));
    for (const auto& each : callers)
      each(why);
  };
  std::vector ops{operation::renew(lock, terms->ttl)};
  if (!beacon.empty())
    ops.push_back(operation::renew(beacon, terms->ttl));
  // With a request ID, they need no connection of their own; see session_map.
  for (auto& op : ops)
    op.request = new_request_id(*calls_.options.random);
  calls_.execute(ops, patience(), then);
}

// -- leaving ------------------------------------------------------------------

void stake::drop_beacon(const on_end& then) {
  if (beacon.empty())
    return then({});
  calls_.execute({operation::forget(beacon)}, patience(),
                 [then](auto& got, auto) {
                   then(is_released(got.front().code) ? caf::error{}
                                                      : to_error(got.front()));
                 });
}

void stake::leave(on_end then) {
  on_left_ = std::move(then);
  has_met_outage_ = false;
  // Once the beacon is gone, another process may release the token. So only an
  // earlier read tells whether the token has lasted until now.
  if (claim.is_joint())
    return calls_.execute({operation::read(lock)}, patience(),
                          next(&stake::delete_beacon));
  calls_.execute(
    {undo(lock, exit_)}, patience(),
    [self = shared_from_this()](auto& got, auto) {
      // After an outage, an earlier attempt may have succeeded.
      auto& own = got.front();
      self->end(own.ok() || (self->has_met_outage_ && is_released(own.code))
                  ? caf::error{}
                  : to_error(own));
    });
}

void stake::delete_beacon(record_calls::outcomes& found, window_time) {
  auto& own = found.front();
  if (!own.ok())
    return drop_beacon([self = shared_from_this(), why = to_error(own)](auto&) {
      self->end(why);
    });
  exit_ = own.previous.exit;
  auto left = std::max(duration{own.expires_us - own.now_us}, duration::zero());
  // A first look can only save the closing beacon, and an opener is mostly
  // alone.
  if (is_opener_ && !beacon.empty())
    write_closing_beacon(left, {operation::forget(beacon)});
  else
    drop_beacon(next(&stake::look_for_readers, left));
}

void stake::look_for_readers(duration lock_left, const caf::error& why) {
  if (why)
    return end(why);
  auto then = [this, self = shared_from_this(), lock_left](auto& got) {
    if (got.code != ec::none)
      end(error_of_list(got));
    else if (view_of_beacons(got, name_, lock.number(), got.now_us)
               .readers.empty())
      write_closing_beacon(lock_left, {});
    else
      end({});
  };
  calls_.list(beacon_query(name_), patience(), then);
}

void stake::write_closing_beacon(duration lock_left,
                                 std::vector<operation> also) {
  // The beacon outlasts the token, so that no sweep deletes it too early.
  auto op = new_beacon(fleet::beacon_kind::closing,
                       std::min(lock_left + terms->ttl, max_duration));
  also.push_back(op);
  calls_.execute(also, patience(), next(&stake::look_again, op));
}

void stake::look_again(const operation& op, record_calls::outcomes& got,
                       window_time) {
  auto& own = got.back();
  if (!is_released(got.front().code) && got.size() > 1 && !own.ok())
    return end(to_error(got.front()));
  // A sealed store grants no beacon. The token then lapses, but the reader has
  // done all that it can.
  if (!own.ok())
    return end(is_outage(own.code) ? to_error(own) : caf::error{});
  closing_beacon_ = granted_by(op, own);
  calls_.list(beacon_query(name_), patience(),
              next(&stake::release_lock, own.now_us));
}

void stake::release_lock(std::int64_t closing_since_us, backend::listing& got) {
  if (got.code != ec::none)
    return delete_closing_beacon(error_of_list(got));
  // A replica that lags would show renewed beacons as lapsed by its own clock.
  auto seen = view_of_beacons(got, name_, lock.number(),
                              std::min(closing_since_us, got.now_us));
  if (!seen.readers.empty() || !seen.is_whole
      || !shows_record(got, closing_beacon_))
    return delete_closing_beacon({});
  calls_.execute({undo(lock, exit_)}, patience(),
                 [self = shared_from_this()](auto& released, auto) {
                   // A release in doubt may yet arrive, so the beacon stays.
                   if (is_released(released.front().code))
                     self->delete_closing_beacon({});
                   else
                     self->end(to_error(released.front()));
                 });
}

void stake::delete_closing_beacon(const caf::error& why) {
  calls_.execute(
    {operation::forget(closing_beacon_)}, patience(),
    [self = shared_from_this(), why](auto&, auto) { self->end(why); });
}

void stake::end(const caf::error& why) {
  std::exchange(on_left_, nullptr)(why);
}

} // namespace leasehold::internal

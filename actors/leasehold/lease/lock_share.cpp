// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/lock_share.hpp"

#include "leasehold/fleet/entity_records.hpp"
#include "leasehold/fleet/share_records.hpp"
#include "leasehold/lease/outage_wait.hpp"
#include "leasehold/lease/refusals.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/support/request_id.hpp"
#include "leasehold/support/shared_holder.hpp"

namespace leasehold::internal {

namespace {

using backend::operation;

token granted_by(const operation& op, const backend::outcome& got) {
  return token_access::make(op.work_id, op.holder_id, got.number,
                            got.expires_us);
}

caf::error error_of_list(const backend::listing& got) {
  return fail(got.code, got.detail, got.also);
}

/// A list that lacks a record which this process has written is out of date.
bool shows_record(const backend::listing& got, const token& own) {
  return std::ranges::any_of(
    got.rows, [&own](auto& x) { return x.work_id == own.work_id(); });
}

} // namespace

lock_share::lock_share(share_calls& calls, std::string name,
                       lease_terms_ptr own_terms)
  : terms(std::move(own_terms)), calls_(calls), name_(std::move(name)) {
  // nop
}

void lock_share::abandon(share_calls::patience repeats) {
  patience_ = std::move(repeats);
}

share_calls::patience lock_share::patience() {
  const auto* clock = calls_.options.clock;
  return [self = shared_from_this(), clock,
          until = clock->now() + outage_wait::doubt_limit(terms->ttl)](
           const caf::error& why) {
    return self->patience_ ? self->patience_(why) : clock->now() < until;
  };
}

operation lock_share::new_mark(fleet::mark_kind kind, duration ttl) const {
  auto& random = *calls_.options.random;
  auto work_id
    = fleet::mark_work_id({name_, lock.number(), kind}, random.next());
  return operation::acquire(std::move(work_id), calls_.options.holder_id, ttl,
                            new_request_id(random), {.is_run = false});
}

std::optional<share_verdict>
lock_share::yield_to_writer(const backend::listing& got) {
  if (got.code != ec::none)
    return share_verdict{error_of_list(got)};
  const auto* writer = waiting_writer(got, name_);
  if (writer == nullptr)
    return std::nullopt;
  share_verdict result{
    .why = fail(ec::lease_held, printable(name_) + " admits no more readers, "
                                  + "because " + printable(writer->holder_id)
                                  + " waits to hold it alone"),
    .left = duration{writer->expires_us - got.now_us}};
  // The readers that the writer waits for are in the way too.
  for (const auto& x : got.rows)
    if (auto number = fleet::mark_in(x.work_id).number;
        number > result.number) {
      result.number = number;
      result.holder_id = as_shared_holder(x.holder_id);
    }
  return result;
}

share_verdict lock_share::changing() const {
  return {fail(ec::lease_held, printable(name_)
                                 + " is being opened or closed by other "
                                   "readers; try again"),
          true};
}

// -- entering -----------------------------------------------------------------

void lock_share::enter(std::int64_t barred, on_verdict then) {
  on_verdict_ = std::move(then);
  // Nothing is written yet, so the caller decides how to treat an outage.
  calls_.list(
    share_query(name_), [](auto&) { return false; },
    next(&lock_share::acquire_lock, barred));
}

void lock_share::acquire_lock(std::int64_t barred, backend::listing& before) {
  if (auto refusal = yield_to_writer(before))
    return std::exchange(on_verdict_, nullptr)(*refusal);
  if (patience_)
    return std::exchange(on_verdict_, nullptr)(changing());
  auto holder = as_shared_holder(calls_.options.holder_id);
  lock = token_access::make(name_, holder, 0, 0);
  calls_.execute({operation::acquire(name_, holder, terms->ttl,
                                     new_request_id(*calls_.options.random),
                                     {.is_run = false})},
                 patience(),
                 next(&lock_share::write_mark, barred, std::move(before)));
}

void lock_share::write_mark(std::int64_t barred, const backend::listing& before,
                            share_calls::outcomes& got, window_time) {
  auto& own = got.front();
  is_opener_ = own.ok();
  if (is_opener_) {
    lock
      = token_access::make(name_, lock.holder_id(), own.number, own.expires_us);
    // These marks are older than the grant, so their tokens are gone.
    for (const auto& x : before.rows)
      if (fleet::is_hidden(x)
          && (fleet::mark_in(x.work_id).lock == name_
              || fleet::lock_of_writer(x.work_id) == name_))
        calls_.drop(fleet::token_of_row(x));
  } else if (own.code != ec::lease_held) {
    return std::exchange(on_verdict_, nullptr)({to_error(own)});
  } else {
    // A token without a mark may belong to a `break`, or be about to be undone.
    auto seen = view_of_share(before, name_, own.number, before.now_us);
    auto may_join = is_shared_holder(own.holder_id) && own.number != barred;
    if (!may_join || seen.readers.empty() || seen.is_closing || !seen.is_whole)
      return std::exchange(on_verdict_, nullptr)(
        {fail(ec::lease_held, describe_holder(name_, own)),
         may_join || own.holder_id.empty(), own.holder_id, own.number,
         duration{own.expires_us - own.now_us}});
    lock = token_access::make(name_, own.holder_id, own.number, own.expires_us);
  }
  auto op = new_mark(fleet::mark_kind::reading, terms->ttl);
  calls_.execute({op}, patience(), next(&lock_share::look_for_closing, op));
}

void lock_share::look_for_closing(const operation& op,
                                  share_calls::outcomes& got,
                                  window_time sent) {
  auto& own = got.front();
  if (!own.ok())
    return turn_back({to_error(own)});
  mark = granted_by(op, own);
  if (patience_)
    return turn_back(changing());
  // A renewal counts only if it is confirmed within this window. Otherwise
  // another process may have seen the mark lapsed before it was committed.
  window = std::make_shared<lease_window>(
    *calls_.options.clock,
    sent + terms->window_of_grant(duration{own.expires_us - own.now_us}));
  calls_.list(share_query(name_), patience(), next(&lock_share::renew_both));
}

void lock_share::renew_both(backend::listing& got) {
  if (got.code != ec::none)
    return turn_back({error_of_list(got)});
  auto seen = view_of_share(got, name_, lock.number(), got.now_us);
  if (seen.is_closing || !seen.is_whole || !shows_record(got, mark))
    return turn_back(changing());
  confirm(next(&lock_share::conclude_entry));
}

void lock_share::conclude_entry(const caf::error& why) {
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

void lock_share::turn_back(share_verdict why) {
  // The call that has just failed has used up the time for an outage.
  if (is_outage(code_of(why.why)))
    patience_ = [](auto&) { return false; };
  leave([then = std::exchange(on_verdict_, nullptr),
         why = std::move(why)](const caf::error&) { then(why); });
}

// -- holding ------------------------------------------------------------------

void lock_share::admit(on_verdict then) {
  calls_.list(
    share_query(name_), [](auto&) { return false; },
    [self = shared_from_this(), then = std::move(then)](auto& got) {
      if (auto refusal = self->yield_to_writer(got))
        return then(*refusal);
      self->confirm([self, then](const caf::error& why) {
        then(why && !self->window->held() ? self->changing()
                                          : share_verdict{why});
      });
    });
}

void lock_share::confirm(on_end then) {
  unconfirmed_.push_back(std::move(then));
  if (confirming_.empty())
    send_confirmation();
}

void lock_share::send_confirmation() {
  confirming_ = std::exchange(unconfirmed_, {});
  auto then = [this, self = shared_from_this()](auto& got, window_time sent) {
    auto& worst = got[0].ok() ? got[1] : got[0];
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
    auto answered = std::exchange(confirming_, {});
    if (!unconfirmed_.empty())
      send_confirmation();
    for (auto& each : answered)
      each(why);
  };
  calls_.execute(
    {operation::renew(lock, terms->ttl), operation::renew(mark, terms->ttl)},
    patience(), then);
}

// -- leaving ------------------------------------------------------------------

void lock_share::drop_mark(const on_end& then) {
  if (mark.empty())
    return then({});
  calls_.execute({operation::forget(mark)}, patience(),
                 [then](auto& got, auto) {
                   then(is_released(got.front().code) ? caf::error{}
                                                      : to_error(got.front()));
                 });
}

void lock_share::leave(on_end then) {
  on_left_ = std::move(then);
  // Once the mark is gone, another process may release the token. So only an
  // earlier read tells whether the token has lasted until now.
  calls_.execute({operation::read(lock)}, patience(),
                 [self = shared_from_this()](auto& got, auto) {
                   self->drop_mark(
                     self->next(&lock_share::look_for_readers, got.front()));
                 });
}

void lock_share::look_for_readers(const backend::outcome& found,
                                  const caf::error& why) {
  if (!found.ok() || why)
    return end(found.ok() ? why : to_error(found));
  exit_ = found.previous.exit;
  auto left
    = std::max(duration{found.expires_us - found.now_us}, duration::zero());
  calls_.list(share_query(name_), patience(),
              next(&lock_share::write_closing_mark, left));
}

void lock_share::write_closing_mark(duration lock_left, backend::listing& got) {
  if (got.code != ec::none)
    return end(error_of_list(got));
  if (!view_of_share(got, name_, lock.number(), got.now_us).readers.empty())
    return end({});
  // The mark outlasts the token, so that no sweep deletes it too early.
  auto op = new_mark(fleet::mark_kind::closing,
                     std::min(lock_left + terms->ttl, max_duration));
  calls_.execute({op}, patience(), next(&lock_share::look_again, op));
}

void lock_share::look_again(const operation& op, share_calls::outcomes& got,
                            window_time) {
  auto& own = got.front();
  // A sealed store grants no mark. The token then lapses, but the reader has
  // done all that it can.
  if (!own.ok())
    return end(is_outage(own.code) ? to_error(own) : caf::error{});
  closing_mark_ = granted_by(op, own);
  calls_.list(share_query(name_), patience(),
              next(&lock_share::release_lock, own.now_us));
}

void lock_share::release_lock(std::int64_t closing_since_us,
                              backend::listing& got) {
  if (got.code != ec::none)
    return delete_closing_mark(error_of_list(got));
  // A replica that lags would show renewed marks as lapsed by its own clock.
  auto seen = view_of_share(got, name_, lock.number(),
                            std::min(closing_since_us, got.now_us));
  if (!seen.readers.empty() || !seen.is_whole
      || !shows_record(got, closing_mark_))
    return delete_closing_mark({});
  calls_.execute({undo(lock, exit_)}, patience(),
                 [self = shared_from_this()](auto& released, auto) {
                   // A release in doubt may yet arrive, so the mark stays.
                   if (is_released(released.front().code))
                     self->delete_closing_mark({});
                   else
                     self->end(to_error(released.front()));
                 });
}

void lock_share::delete_closing_mark(const caf::error& why) {
  calls_.execute(
    {operation::forget(closing_mark_)}, patience(),
    [self = shared_from_this(), why](auto&, auto) { self->end(why); });
}

void lock_share::end(const caf::error& why) {
  std::exchange(on_left_, nullptr)(why);
}

} // namespace leasehold::internal

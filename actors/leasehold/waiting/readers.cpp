// SPDX-License-Identifier: Apache-2.0
#include "leasehold/waiting/readers.hpp"

#include "leasehold/renewal/hold.hpp"
#include "leasehold/waiting/waiters.hpp"

namespace leasehold::internal {

readers::readers(lease_impl::base* self, record_calls& calls,
                 pending_releases& releases, watches& monitors,
                 const renewal_impl& renewal, const lease_options& options,
                 std::function<void(const std::string&)> on_free)
  : self_(self), calls_(calls), releases_(releases), watches_(monitors),
    renewal_(renewal), options_(options), on_free_(std::move(on_free)) {
  // nop
}

stake_ptr readers::open_stake(const line_claim& claim) {
  for (auto [pos, end] = open_.equal_range(claim.name); pos != end; ++pos) {
    auto& own = pos->second->own;
    if (own->window->held() && claim.is_joint() && own->claim.is_joint()
        && own->claim.reads == claim.reads)
      return own;
    report_if_lost(*pos->second);
  }
  return nullptr;
}

readers::group_ptr readers::open(const stake_ptr& own) {
  const auto& name = own->lock.work_id();
  for (auto [pos, end] = open_.equal_range(name); pos != end; ++pos)
    if (pos->second->own == own)
      return pos->second;
  auto x = std::make_shared<group>();
  x->own = own;
  auto& sys = self_->system();
  x->hold
    = own->beacon.empty()
        ? make_passive<hold, hold_actor>(sys, own->lock)
        : make_passive<stake_hold, hold_actor>(sys, own->lock, own->beacon);
  watches_.add(self_, x->hold,
               [this, weak = std::weak_ptr{x}](const caf::error& why) {
                 if (auto lost = weak.lock(); lost && lost->hold)
                   on_loss(lost, why);
               });
  send_keep(*x);
  open_.emplace(name, x);
  return x;
}

grant readers::add(const stake_ptr& own) {
  auto x = open(own);
  auto& lock = own->lock;
  x->last_expiry_us = std::max(x->last_expiry_us, own->beacon.expires_us());
  token tok;
  do
    tok = token_access::make(lock.work_id(), options_.holder_id, lock.number(),
                             x->last_expiry_us++);
  while (contains(tok));
  auto its_hold = make_passive<hold, hold_actor>(self_->system(), tok);
  x->at_work.emplace(key_of(tok), its_hold);
  ++x->members;
  readers_.emplace(key_of(tok), x);
  if (own->claim.reads)
    options_.observer->on_event(
      {.kind = event_kind::acquire, .tok = tok, .work_id = lock.work_id()});
  return {tok, {}, its_hold, own->window};
}

void readers::send_keep(const group& x) {
  post(self_, keep{x.own->lock, x.hold, x.own->window, x.own->terms, true,
                   !x.own->claim.reads})
    .send(renewal_);
}

void readers::keep_all() {
  for (auto& [name, x] : open_)
    send_keep(*x);
}

void readers::report_if_lost(const group& x) {
  if (auto why = x.own->window->why_lost(); why != ec::none && x.hold)
    post_anon(renewal_, drop_hold{x.hold.id(), why});
}

void readers::on_loss(const group_ptr& x, const caf::error& why) {
  close(*x, why);
  // After a `break`, the beacon would otherwise stay until the next sweep.
  if (why == ec::fenced)
    calls_.start(drop_lost_beacon(x->own));
}

task<> readers::drop_lost_beacon(stake_ptr own) {
  auto settle = owe(own, own->lock.work_id(), overtime);
  std::ignore = co_await own->drop_beacon();
  settle();
}

void readers::close(group& x, const caf::error& reason) {
  for (auto& [id, its_hold] : std::exchange(x.at_work, {}))
    self_->send_exit(its_hold, reason);
  if (!x.hold)
    return;
  post(self_, drop_hold{x.hold.id()}).send(renewal_);
  self_->send_exit(std::exchange(x.hold, nullptr), reason);
  auto pos = open_.lower_bound(x.own->lock.work_id());
  while (pos->second.get() != &x)
    ++pos;
  open_.erase(pos);
}

void readers::stop(const token& tok) {
  auto x = readers_.at(key_of(tok));
  // The HOLDs of a lost stake must end with the loss, not normally.
  if (!x->own->window->held())
    return report_if_lost(*x);
  if (auto node = x->at_work.extract(key_of(tok)))
    self_->send_exit(node.mapped(), caf::error{});
  if (x->at_work.empty())
    close(*x, {});
}

void readers::stop_all(const caf::error& reason) {
  while (!open_.empty())
    close(*group_ptr{open_.begin()->second}, reason);
}

consent readers::await(const lease_window_ptr& debt, const std::string& name,
                       const repeats_ptr& repeats) {
  releases_.add(debt, name, repeats);
  return [this, debt, repeats](const failure& why) {
    if (repeats)
      repeats->note_error(to_error(why));
    releases_.note_delay(debt);
    return releases_.contains(debt) && debt->held()
           && !(repeats && repeats->is_given_up);
  };
}

std::function<void()> readers::owe(const stake_ptr& own,
                                   const std::string& name, duration limit) {
  auto debt = releases_.new_debt(std::min(limit, max_duration));
  own->abandon(await(debt, name, nullptr));
  return [this, debt] { releases_.remove(debt); };
}

void readers::release(const token& tok, exit_mode exit,
                      const repeats_ptr& repeats, const on_end& then) {
  // The reader of a place may have been pruned, or dropped at the end.
  if (!contains(tok))
    return then({});
  stop(tok);
  auto x = readers_.extract(key_of(tok)).mapped();
  calls_.start(withdraw(std::move(x), tok, exit, repeats, then));
}

task<> readers::withdraw(group_ptr x, token tok, exit_mode exit,
                         repeats_ptr repeats, on_end then) {
  auto& own = *x->own;
  auto debt
    = std::make_shared<lease_window>(*options_.clock, own.window->end());
  auto while_owed = await(debt, tok.work_id(), repeats);
  fallible<> result;
  // If the stake stays, the store is asked only whether it has lasted until
  // now. The other readers may all go meanwhile.
  if (x->members > 1) {
    result = co_await own.confirm();
    report_if_lost(*x);
  }
  auto is_last = --x->members == 0;
  if (is_last) {
    own.abandon(std::move(while_owed));
    auto left = co_await own.leave();
    if (!left)
      result = std::move(left);
  }
  auto why = result.error_or(failure{});
  if (own.claim.reads)
    options_.observer->on_event({.kind = event_kind::release,
                                 .tok = tok,
                                 .result = {why.code, why.also, why.detail},
                                 .exit = exit});
  releases_.remove(debt);
  then(result ? caf::error{} : to_error(why));
  if (is_last)
    on_free_(own.claim.name);
}

void readers::renew(const token& tok, const on_end& then) {
  calls_.start(confirm(readers_.at(key_of(tok)), then));
}

task<> readers::confirm(group_ptr x, on_end then) {
  auto result = co_await x->own->confirm();
  report_if_lost(*x);
  then(result ? caf::error{} : to_error(result.error()));
}

void readers::prune() {
  std::erase_if(readers_, [](const auto& item) {
    auto& own = *item.second->own;
    return own.window->until_end() < -own.terms->ttl;
  });
}

} // namespace leasehold::internal

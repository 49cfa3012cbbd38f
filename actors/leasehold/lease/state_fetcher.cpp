// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/state_fetcher.hpp"

#include "leasehold/backend/failed_with.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

state_fetcher::state_fetcher(lease_impl::base* self, outbox& out,
                             duration store_timeout)
  : self_(self), outbox_(out), flow_(flow_limit::for_states(store_timeout)) {
  // nop
}

state_fetcher::serial state_fetcher::fetch(const token& tok, duration ttl,
                                           backend::outcome got,
                                           const send_time& sent,
                                           outbox::on_outcome then) {
  auto id = ++last_serial_;
  auto load
    = flow_limit::load_of(parse_number<std::uint32_t>(got.detail).value_or(0));
  got.also = ec::none;
  got.detail.clear();
  plan_renewal(id, entries_[id]
                   = {tok, ttl, std::move(got), sent, std::move(then), load});
  unread_.insert(id);
  send_reads();
  return id;
}

void state_fetcher::conclude(serial id) {
  unread_.erase(id);
  renewals_.clear(id);
  if (auto node = entries_.extract(id))
    node.mapped().then(node.mapped().got, node.mapped().sent);
}

void state_fetcher::send_reads() {
  // Checkpoints come first, but not for ever: these leases are held as well.
  while (!unread_.empty()
         && (flow_.is_idle() || !outbox_.has_waiting_states())) {
    auto id = *unread_.begin();
    auto& x = entries_.at(id);
    if (!flow_.admits(0, x.load))
      return;
    unread_.erase(id);
    outbox_.submit(backend::operation::read(x.tok),
                   [this, id, ticket = flow_.begin(x.load)](
                     backend::outcome& read, const send_time& sent) {
                     flow_.end(ticket, self_->clock().now() - sent.actor,
                               is_outage(read.code));
                     on_read(id, read);
                     send_reads();
                   });
  }
}

void state_fetcher::on_read(serial id, backend::outcome& read) {
  auto pos = entries_.find(id);
  if (pos == entries_.end())
    return;
  auto& x = pos->second;
  if (read.ok()) {
    x.got.previous = std::move(read.previous);
    conclude(id);
  } else if (!is_outage(read.code)) {
    renewals_.clear(id);
    fail(std::move(entries_.extract(pos).mapped()), read);
  } else if (!std::exchange(x.has_failed, true)) {
    unread_.insert(id);
  } else {
    // It was not the load, so the store is away.
    fail_all(read);
  }
}

void state_fetcher::fail(entry x, const backend::outcome& read) {
  x.got = x.ttl == duration::zero()
            ? read
            : failed_with<backend::outcome>(
              ec::unknown_outcome,
              "the lease was granted, but its state could not be read: "
                + read.detail);
  x.then(x.got, x.sent);
}

void state_fetcher::fail_all(const backend::outcome& read) {
  auto all = std::move(entries_);
  clear();
  for (auto& [id, x] : all)
    fail(std::move(x), read);
}

void state_fetcher::clear() {
  entries_.clear();
  unread_.clear();
  renewals_.clear();
}

void state_fetcher::plan_renewal(serial id, const entry& x) {
  if (x.ttl == duration::zero())
    return;
  // A repeated request may be answered with a grant that is older than it.
  auto lasts = std::min(x.ttl, duration{x.got.expires_us - x.got.now_us});
  renewals_.set(id, std::max(x.sent.actor + lasts - x.ttl * 2 / 3,
                             self_->clock().now() + x.ttl / 30));
  renewals_.arm(self_, lease_impl{self_});
}

void state_fetcher::renew(serial id) {
  auto& waiting = entries_.at(id);
  outbox_.submit(backend::operation::renew(waiting.tok, waiting.ttl),
                 [this, id](backend::outcome& got, const send_time& sent) {
                   auto pos = entries_.find(id);
                   if (pos == entries_.end())
                     return;
                   auto& x = pos->second;
                   if (got.ok()) {
                     x.got.now_us = got.now_us;
                     x.got.expires_us = got.expires_us;
                     x.sent = sent;
                   }
                   if (got.ok() || is_outage(got.code))
                     plan_renewal(id, x);
                 });
}

void state_fetcher::on_wake() {
  while (auto id = renewals_.pop_due(self_->clock().now()))
    renew(*id);
  renewals_.arm(self_, lease_impl{self_});
}

} // namespace leasehold::internal

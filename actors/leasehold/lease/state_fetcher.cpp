// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/state_fetcher.hpp"

#include "leasehold/backend/failed_with.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

state_fetcher::state_fetcher(lease_impl::base* self, outbox& out,
                             duration store_timeout)
  : self_(self), outbox_(out), flow_(flow_limit::for_states(store_timeout)),
    renewals_(self, out) {
  // nop
}

state_fetcher::serial state_fetcher::fetch(const token& tok, duration ttl,
                                           backend::outcome got,
                                           const send_time& sent,
                                           outbox::on_outcome then) {
  auto id = ++last_serial_;
  auto load = flow_limit::load_of(
    std::min<std::uint64_t>(got.take_deferred_size(), UINT32_MAX));
  keep_renewed(id, entries_[id]
                   = {tok, ttl, std::move(got), sent, std::move(then), load});
  unread_.insert(id);
  send_reads();
  return id;
}

void state_fetcher::conclude(serial id) {
  unread_.erase(id);
  renewals_.remove(id);
  if (auto node = entries_.extract(id))
    node.mapped().then(node.mapped().got, node.mapped().sent);
}

void state_fetcher::send_reads() {
  // Large checkpoints that wait in the outbox have priority. But one read may
  // always be in flight, because the leases whose states wait here are already
  // granted, and must not wait for ever.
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
    renewals_.remove(id);
    fail(std::move(entries_.extract(pos).mapped()), read);
  } else if (!std::exchange(x.has_failed, true)) {
    unread_.insert(id);
  } else {
    // This read has failed twice, so assume an outage and not an overload, and
    // fail all waiting fetches.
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

void state_fetcher::keep_renewed(serial id, const entry& x) {
  if (x.ttl == duration::zero())
    return;
  auto on_renewed = [this, id](backend::outcome& got, const send_time& sent) {
    auto& renewed = entries_.at(id);
    renewed.got.now_us = got.now_us;
    renewed.got.expires_us = got.expires_us;
    renewed.sent = sent;
  };
  // A repeated request may be answered with the grant of an earlier attempt,
  // which has less than a ttl left.
  auto left = std::min(x.ttl, duration{x.got.expires_us - x.got.now_us})
              - std::chrono::duration_cast<duration>(self_->clock().now()
                                                     - x.sent.actor);
  renewals_.add(id, {x.tok, x.ttl, nullptr, on_renewed},
                std::max(left - x.ttl * 2 / 3, x.ttl / 30));
}

void state_fetcher::on_wake() {
  renewals_.on_wake();
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/state_fetcher.hpp"

#include "leasehold/backend/calls.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

state_fetcher::state_fetcher(lease_impl::base* self, outbox& out,
                             state_waits& waits, const lease_options& options)
  : self_(self), outbox_(out), waits_(waits), clock_(*options.clock),
    flow_(flow_limit::for_states(options.store_timeout.value())) {
  // nop
}

state_fetcher::serial state_fetcher::fetch(const token& tok,
                                           const lease_terms_ptr& terms,
                                           backend::outcome got,
                                           const send_time& sent,
                                           outbox::on_outcome then) {
  auto id = self_->system().next_actor_id();
  auto load = flow_limit::load_of(
    std::min<std::uint64_t>(std::exchange(got.deferred_bytes, 0), UINT32_MAX));
  auto& x = entries_[id] = {tok, std::move(got), sent, std::move(then), load};
  if (terms) {
    x.granted
      = terms->window_of_grant(duration{x.got.expires_us - x.got.now_us});
    x.window = std::make_shared<lease_window>(clock_, sent.window + x.granted);
    waits_.begin(id, tok, x.window, terms);
  }
  unread_.insert(id);
  send_reads();
  return id;
}

void state_fetcher::conclude(serial id) {
  unread_.erase(id);
  auto node = entries_.extract(id);
  if (!node)
    return;
  waits_.end(id);
  auto& x = node.mapped();
  if (x.window) {
    // The grant counts as so much younger as the renewals have added.
    auto added = x.window->end() - (x.sent.window + x.granted);
    auto added_us = std::chrono::floor<duration>(added).count();
    x.sent.window += added;
    x.got.now_us += added_us;
    x.got.expires_us += added_us;
  }
  x.then(x.got, x.sent);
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
    waits_.end(id);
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
  x.got = !x.window ? read
                    : failed_with<backend::outcome>(
                      ec::unknown_outcome,
                      "the lease was granted, but its state could not be read: "
                        + read.detail);
  x.then(x.got, x.sent);
}

void state_fetcher::fail_all(const backend::outcome& read) {
  auto all = std::move(entries_);
  clear();
  for (auto& [id, x] : all) {
    waits_.end(id);
    fail(std::move(x), read);
  }
}

void state_fetcher::clear() {
  entries_.clear();
  unread_.clear();
}

} // namespace leasehold::internal

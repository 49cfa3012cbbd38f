// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/interim_renewals.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

interim_renewals::interim_renewals(lease_impl::base* self, outbox& out)
  : self_(self), outbox_(out) {
  // nop
}

void interim_renewals::add(serial id, lease x, duration pause) {
  leases_.emplace(id, std::move(x));
  plan(id, pause);
}

void interim_renewals::remove(serial id) {
  if (!leases_.empty() && leases_.erase(id) > 0)
    due_.clear(id);
}

void interim_renewals::clear() {
  leases_.clear();
  due_.clear();
}

void interim_renewals::plan(serial id, duration pause) {
  due_.set(id, self_->clock().now() + pause);
  due_.arm(self_, lease_impl{self_});
}

void interim_renewals::renew(serial id) {
  auto& waiting = leases_.at(id);
  if (waiting.window && !waiting.window->held())
    return;
  outbox_.submit(
    backend::operation::renew(waiting.tok, waiting.ttl),
    [this, id](backend::outcome& got, const send_time& sent) {
      auto pos = leases_.find(id);
      if (pos == leases_.end() || (!got.ok() && !is_outage(got.code)))
        return;
      auto& x = pos->second;
      auto took = std::chrono::duration_cast<duration>(self_->clock().now()
                                                       - sent.actor);
      plan(id, std::max(got.ok() ? x.ttl / 3 - took : duration{}, x.ttl / 30));
      if (got.ok())
        x.on_renewed(got, sent);
    });
}

void interim_renewals::on_wake() {
  while (auto id = due_.pop_due(self_->clock().now()))
    renew(*id);
  due_.arm(self_, lease_impl{self_});
}

} // namespace leasehold::internal

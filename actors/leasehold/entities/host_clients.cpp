// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/host_clients.hpp"

#include "leasehold/protocol/invariant.hpp"

#include <utility>

namespace leasehold::internal {

host_clients::host_clients(host_context& host, watches& monitors)
  : host_(host), watches_(monitors) {
  // nop
}

host_client_ptr host_clients::current(std::size_t requests) {
  unanswered_ += requests;
  auto port = caf::actor_cast<decltype(host_client::port)>(
    host_.self->current_sender());
  auto& x = all_[port.address()];
  if (!x) {
    x = std::make_shared<host_client>(host_client{port, {}});
    watches_.add(
      host_.self, port,
      [this, id = port.address()](const caf::error&) { forget(id); });
  }
  return x;
}

void host_clients::forget(const caf::actor_addr& port) {
  watches_.remove(host_.self, port);
  // Queued requests may still point to this client, so clear it. Their replies
  // are then dropped.
  if (auto node = all_.extract(port))
    *node.mapped() = {};
  // An ending HOST may have been waiting for its last client to go.
  host_.io.wake_at(host_.io.now());
}

void host_clients::reply(const host_client_ptr& to, entity_reply what) {
  if (!to)
    return;
  if (unanswered_ == 0)
    return (void)broken("a request gets one reply", host_.options.type);
  --unanswered_;
  if (!to->port)
    return;
  to->outbox.push_back(std::move(what));
  if (to->outbox.size() >= max_entity_batch)
    send_outbox(*to);
  else
    flushes_.add(host_.self, unanswered_);
}

void host_clients::send_outbox(host_client& to, bool is_last) {
  post(host_.self, entity_replies{take_items(to.outbox), is_last})
    .send(to.port);
}

void host_clients::on_flush() {
  flushes_.on_flush(host_.self);
  for (auto& [id, x] : all_)
    if (!x->outbox.empty())
      send_outbox(*x);
}

void host_clients::announce_end() {
  for (auto& [id, x] : all_)
    send_outbox(*x, true);
}

} // namespace leasehold::internal

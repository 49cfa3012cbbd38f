// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/flush_timer.hpp"
#include "leasehold/entities/host_context.hpp"

#include <map>
#include <memory>
#include <vector>

namespace leasehold::internal {

/// An ENTITY_ROUTER that has a route to a HOST.
struct host_client {
  /// The router's address for replies; null once the router is gone.
  actor_with<caf::result<void>(entity_replies)> port;
  std::vector<entity_reply> outbox;
};

using host_client_ptr = std::shared_ptr<host_client>;

/// The ENTITY_ROUTERs that send to a HOST, and the batches of replies to them.
class host_clients {
public:
  host_clients(host_context& host, watches& monitors);

  /// Returns the client that has sent the current message, and counts its
  /// `requests` as unanswered.
  host_client_ptr current(std::size_t requests);

  void forget(const caf::actor_addr& port);

  /// Queues a reply. Each request must get exactly one. Does nothing if `to` is
  /// null.
  void reply(const host_client_ptr& to, entity_reply what);

  /// Sends the queued replies. An empty batch serves as a sign of life.
  void send_outbox(host_client& to, bool is_last = false);

  void on_flush();

  /// Tells all clients that the HOST is ending.
  void announce_end();

  bool empty() const {
    return all_.empty();
  }

  std::size_t unanswered() const {
    return unanswered_;
  }

private:
  host_context& host_;
  watches& watches_;
  std::map<caf::actor_addr, host_client_ptr> all_;
  flush_timer<host_impl> flushes_;
  std::size_t unanswered_ = 0;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// How a client finds a node that answers, and stays connected to it.
#pragma once

#include "leasehold/network/connection.hpp"
#include "leasehold/network/dialer.hpp"
#include "leasehold/network/options.hpp"

#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::network {

/// The nodes of one store, shared by all sessions of a client. Thread-safe.
class node_list {
public:
  /// @throws std::runtime_error if an endpoint or an option is invalid.
  node_list(const std::vector<std::string>& names, connect_options settings);

  /// Reads the TLS files if they are new or have changed.
  /// @throws certificate_error
  std::optional<tls_session> start_tls(const endpoint& to);

  const connect_options options;
  const std::vector<endpoint> endpoints;

  /// The index of the endpoint for the next connection.
  std::atomic<std::size_t> preferred{0};

  /// That of the endpoint which a new connection last found working.
  std::atomic<std::size_t> recommended{0};

private:
  std::mutex mtx_;
  std::optional<tls_context> tls_;
};

/// At most one connection to one of the nodes. Errors are std::runtime_error,
/// after which the caller must `move_on`. Not thread-safe.
class client {
public:
  /// All waits end when `stop` becomes readable.
  explicit client(std::shared_ptr<node_list> nodes, int stop = -1);

  bool is_connected() const noexcept {
    return link_.has_value();
  }

  /// Of the endpoint that was tried last. Each of them is a node.
  const dialer& addresses() const noexcept {
    return addresses_;
  }

  /// The endpoint to try first. Disconnects if another session has had to move.
  std::size_t choose();

  /// Notes that this node and its database work.
  void recommend();

  /// Takes the next address of the endpoint. Returns the end of its part of the
  /// time.
  deadline connect(std::size_t which, deadline end);

  /// Disconnects, and makes all sessions prefer the next node.
  void move_on();

  basp_session& session() {
    return link_->session();
  }

  /// Sends what is queued and waits for a message. Returns nothing at `end`.
  std::optional<packet> wait(deadline end);

  /// Whether the last `wait` got as far as sending all that was queued.
  bool has_sent() const noexcept {
    return has_sent_;
  }

  /// Exchanges heartbeats without waiting, and moves on if the node is gone.
  void keep_alive();

private:
  /// One round of I/O. Returns false when the time is up.
  bool exchange(deadline end);

  std::shared_ptr<node_list> nodes_;
  int stop_;
  std::size_t index_ = 0;
  dialer addresses_;
  std::optional<connection> link_;
  bool has_sent_ = false;
  bool is_proven_ = false;
};

} // namespace leasehold::network

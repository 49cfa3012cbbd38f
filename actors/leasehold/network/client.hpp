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

/// A connection to one of the nodes. Errors are std::runtime_error, after which
/// the caller must `move_on`. Not thread-safe.
///
/// A handshake is what a busy node can afford least. So the client keeps the
/// connection that it leaves until it has another, and can go back to it.
class client {
public:
  /// All waits end when `stop` becomes readable.
  explicit client(std::shared_ptr<node_list> nodes, int stop = -1);

  bool is_connected() const noexcept {
    return link_ != nullptr;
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
  /// time. Goes back if that takes a third of the timeout.
  deadline connect(std::size_t which, deadline end);

  /// Leaves the connection, and makes all sessions prefer the next node.
  void move_on();

  /// Whether the nodes have only one address, which may be a load balancer's.
  bool has_one_address() const noexcept {
    return nodes_->endpoints.size() == 1 && !addresses_.has_several();
  }

  /// How long ago the connection was made, or taken up again.
  limit_clock::duration age() const {
    return limit_clock::now() - since_;
  }

  /// Whether it is time for a connection to a random node.
  bool should_spread() const {
    return link_ && nodes_->options.spread > duration::zero()
           && age() >= lifetime_;
  }

  /// Leaves the connection without a complaint, and connects to a random node.
  void spread(deadline end);

  /// Takes up the connection that it has left, if that works and owes nothing.
  bool go_back();

  /// Closes the connection that it has left.
  void stay() noexcept {
    former_ = {};
  }

  /// Queues request number `id`.
  void request(std::uint64_t id, const caf::message& what);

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
  struct former_link {
    std::unique_ptr<connection> link{};
    std::size_t index = 0;
    dialer addresses{};
    bool owes_answer = false;
    /// It was left because the node had fallen silent.
    bool was_silent = false;
  };

  void shake_hands(deadline end);

  void leave();

  /// Keeps the former connection alive. Returns whether it could be used.
  bool look_back();

  /// Goes back to a node that had only stalled, unless others have left it.
  bool go_back_after_stall();

  void note_start();

  /// One round of I/O. Returns false when the time is up.
  bool exchange(deadline end);

  std::shared_ptr<node_list> nodes_;
  int stop_;
  std::size_t index_ = 0;
  dialer addresses_;
  std::unique_ptr<connection> link_;
  former_link former_;
  deadline since_;
  limit_clock::duration lifetime_{};
  /// The next name is that of a new choice, and not of a node that has failed.
  bool picks_at_random_;
  bool owes_answer_ = false;
  bool has_sent_ = false;
  bool is_proven_ = false;
};

} // namespace leasehold::network

// SPDX-License-Identifier: Apache-2.0
//
// How a client finds a node that answers, and stays connected to it.
#pragma once

#include "leasehold/network/connection.hpp"
#include "leasehold/network/dialer.hpp"
#include "leasehold/network/options.hpp"
#include "leasehold/session/store_identity.hpp"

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

  /// The index of the endpoint that a new connection last found working.
  std::atomic<std::size_t> recommended{0};

  /// The store that the nodes served when they were first greeted.
  internal::identity_pin store;

private:
  std::mutex mtx_;
  std::optional<tls_context> tls_;
};

/// A connection to one of the nodes. Errors are std::runtime_error, after which
/// the caller must call `move_on`. Not thread-safe.
///
/// Handshakes are the most expensive work for a busy node. So when the client
/// leaves a connection, it keeps that "previous link" open until it has a new
/// one, and can return to it.
class client {
public:
  /// All waits end when `stop` becomes readable.
  explicit client(std::shared_ptr<node_list> nodes, int stop = -1);

  bool is_connected() const noexcept {
    return link_ != nullptr;
  }

  /// The addresses of the endpoint that was tried last. Each of them is a node.
  const dialer& addresses() const noexcept {
    return addresses_;
  }

  /// Returns the index of the endpoint to try first. Unless `spread` is set, it
  /// disconnects if another session has had to change to another node.
  std::size_t choose();

  /// Notes that the connected node and its database work, so that all sessions
  /// prefer this node.
  void recommend();

  /// Connects to the next address of endpoint `which`, and returns the deadline
  /// for that address: the time until `end` is divided among the untried
  /// addresses. If the handshake takes a third of the timeout, it restores the
  /// previous link if it can.
  deadline connect(std::size_t which, deadline end);

  /// Leaves the connection, and makes all sessions prefer the next node.
  void move_on();

  /// Whether the nodes have only one address, which may be a load balancer's.
  bool has_one_address() const noexcept {
    return nodes_->endpoints.size() == 1 && !addresses_.has_several();
  }

  /// How long ago the connection was made or restored.
  limit_clock::duration age() const {
    return limit_clock::now() - since_;
  }

  /// Whether the connection is old enough to be replaced by one to a random
  /// node; see connect_options::spread.
  bool should_spread() const {
    return link_ && nodes_->options.spread > duration::zero()
           && age() >= lifetime_;
  }

  /// Leaves the connection without marking its node as failed, and connects to
  /// a random node.
  void spread(deadline end);

  /// Makes the previous link the current one, if it works and no reply is
  /// outstanding on it. Returns whether it has done so.
  bool restore_previous_link();

  /// Closes the connection that the client has left.
  void close_previous_link() noexcept {
    previous_ = {};
  }

  /// Sends a request, and waits for its reply until `end`.
  caf::message round_trip(const outgoing& request, deadline end);

  /// Whether the connected node is known to serve the pinned store.
  bool is_greeted() const noexcept {
    return is_greeted_;
  }

  void note_greeting() noexcept {
    is_greeted_ = true;
  }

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
  struct previous_link {
    std::unique_ptr<connection> link{};
    std::size_t index = 0;
    dialer addresses{};
    bool owes_answer = false;
    /// The node's heartbeats were overdue when the client left this link.
    bool was_silent = false;
    bool is_greeted = false;
  };

  void shake_hands(deadline end);

  void leave();

  /// Exchanges heartbeats on the previous link, and closes it if it has failed.
  /// Returns whether it could be restored.
  bool poll_previous_link();

  /// Restores the previous link if its node had only stalled and answers again,
  /// unless other sessions have changed to another node.
  bool restore_link_after_stall();

  void reset_link_state();

  /// Sends what is queued, waits for the socket, and reads from it once.
  /// Returns false at `end`, or when `stop_` is readable.
  bool exchange(deadline end);

  std::shared_ptr<node_list> nodes_;
  int stop_;
  std::size_t index_ = 0;
  dialer addresses_;
  std::unique_ptr<connection> link_;
  previous_link previous_;
  deadline since_;
  limit_clock::duration lifetime_{};
  /// The next `connect` begins at a random address. That is for spreading the
  /// load, and does not apply after a node has failed.
  bool picks_at_random_;
  bool owes_answer_ = false;
  bool has_sent_ = false;
  bool is_proven_ = false;
  bool is_greeted_ = false;
  std::uint64_t last_id_ = 0;
};

} // namespace leasehold::network

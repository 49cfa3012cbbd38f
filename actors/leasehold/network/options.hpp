// SPDX-License-Identifier: Apache-2.0
//
// The options of nodes, their clients, and peers. Does not include CAF.
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/error.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/tls_files.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace leasehold {

/// What the clients of a node may do. With both fields empty: everything.
/// Otherwise they cannot sweep, and of the fleet's records they can read all
/// but write only their own memberships.
struct node_rights {
  /// Clients act only as holders whose ID starts with this.
  std::string holder_prefix = {};

  /// Clients see and change only work whose ID starts with one of these.
  std::vector<std::string> work_prefixes = {};
};

struct node_options {
  /// "ADDRESS:PORT"; port 0 picks a free one. Any address other than loopback
  /// needs `tls`.
  std::string listen = "127.0.0.1:4800";

  tls_files tls = {};

  node_rights rights = {};

  /// Larger checkpoints are refused with `state_too_large`.
  std::size_t max_state_bytes = default_max_state_bytes;

  /// Lowered to half of the process's limit on open files.
  std::size_t max_connections = 4096;

  /// A client that sends nothing for this long, not even a heartbeat, is
  /// disconnected.
  duration max_silence = std::chrono::seconds{30};

  /// Told why the node closed a connection, at most once a second. Called on
  /// the node's thread; must not block or throw.
  std::function<void(const std::string& peer, const std::string& why)>
    on_refused = {};

  /// Told after each call whether the store failed, or `none`. Likewise.
  std::function<void(ec code, const std::string& detail)> on_store = {};
};

struct connect_options {
  tls_files tls = {};

  /// The name that the node's certificate must have. Empty: the endpoint's
  /// host.
  std::string server_name = {};

  /// Each call ends within this time, including any attempts to connect. From
  /// 100 ms to 10 minutes.
  duration timeout = std::chrono::seconds{3};

  std::size_t max_state_bytes = default_max_state_bytes;
};

inline constexpr std::uint16_t default_peer_port = 4801;

struct peer_options {
  /// "ADDRESS:PORT"; port 0 picks a free one. Empty in a process that only
  /// sends. Any address other than loopback needs `tls` or `trusted_network`.
  std::string listen = {};

  /// The certificate serves as a client's and, with `listen`, as a server's.
  tls_files tls = {};

  /// The name that the certificates of other processes must have. Empty: the
  /// host in their contact.
  std::string server_name = {};

  /// Accepts that anyone who can reach `listen` controls this process.
  bool trusted_network = false;
};

/// Lets `backend::store_source`, and so the blocking API, open URLs such as
///
///     leasehold://a:4800,b:4800?ssl-ca=FILE&ssl-cert=FILE&ssl-key=FILE
void enable_node_urls() noexcept;

} // namespace leasehold

// SPDX-License-Identifier: Apache-2.0
//
// The options of nodes, their clients, and peers. Does not include CAF.
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/error.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/run_note.hpp"
#include "leasehold/tls_files.hpp"
#include "leasehold/token.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::backend {

class store_source;

} // namespace leasehold::backend

namespace leasehold {

/// What the clients of a node may do. If both fields are empty, they may do
/// everything. Otherwise they cannot sweep (delete old records), pause work or
/// hand it over, but their pools can still register as members. With work
/// prefixes, they may also trigger or cancel their work. They then see only the
/// members and operators' requests that concern their work or holders.
struct node_rights {
  /// Clients act only as holders whose ID starts with this.
  std::string holder_prefix = {};

  /// Clients see and change only work whose ID starts with one of these.
  std::vector<std::string> work_prefixes = {};
};

/// Why a node has refused a request, or closed a connection.
enum class node_refusal : std::uint8_t {
  /// The node has reached `max_connections`.
  full,
  /// Too many requests are unanswered.
  overloaded,
  /// The request is beyond the `node_rights`, or its user is not served.
  not_allowed,
  /// The connection has broken a rule or a limit, or its handshake has failed.
  connection,
};

/// Observes a node's connections and requests. It is called on the node's
/// thread, and must not block or throw. An `operation` is "acquire", "read",
/// "checkpoint", "renew", "release", "forget", "fence", "list" or "sweep".
class node_observer {
public:
  virtual ~node_observer() = default;

  /// Reports the number of established connections, at the start and after each
  /// change.
  virtual void on_connections(std::size_t /*count*/, std::size_t /*limit*/) {
    // nop
  }

  /// The node has answered a request whose first operation is `operation`.
  virtual void on_request(std::string_view /*operation*/, duration /*took*/) {
    // nop
  }

  /// In the request just answered, `count` operations of this kind have ended
  /// with `code`.
  virtual void on_operations(std::string_view /*operation*/, ec /*code*/,
                             std::size_t /*count*/) {
    // nop
  }

  virtual void on_refusal(node_refusal /*why*/) {
    // nop
  }
};

struct node_options {
  /// "ADDRESS:PORT"; port 0 picks a free one. Any address other than loopback
  /// needs `tls`.
  std::string listen = "127.0.0.1:4800";

  tls_files tls = {};

  node_rights rights = {};

  /// Larger checkpoints are refused with `state_too_large`.
  std::size_t max_state_bytes = default_max_state_bytes;

  /// The most connections. It is lowered to half of the process's limit on open
  /// files. At the limit, the node closes an idle connection for a call with a
  /// token, and refuses other calls.
  std::size_t max_connections = 4096;

  /// A client that sends nothing for this long, not even a heartbeat, is
  /// disconnected.
  duration max_silence = std::chrono::seconds{30};

  /// Told why the node closed a connection or refused a request, at most once a
  /// second. Called on the node's thread; must not block or throw.
  std::function<void(const std::string& peer, const std::string& why)>
    on_refused = {};

  /// Called after each answer of the store, except to a sweep. `code` is the
  /// store's error, or `none` if the store works. It runs on the node's thread,
  /// and must not block or throw.
  std::function<void(ec code, const std::string& detail)> on_store = {};

  /// Told that the client at `peer` has ended a lease by a fence. `note` has
  /// the user and the reason that the client gave. Called on the node's thread;
  /// must not block or throw.
  std::function<void(const std::string& peer, const token& tok,
                     const run_note& note)>
    on_break = {};

  /// May be null.
  std::shared_ptr<node_observer> observer = {};

  /// The `store_source` from which the node's store was opened. With it, the
  /// node can also tell clients about the store's schema, settings and quota,
  /// and whether the store is sealed (grants no leases). May be null.
  std::shared_ptr<const backend::store_source> source = {};

  /// Without `tls`, the node serves its own user, root, and these users of the
  /// machine. Each is a name or an ID, and "*" stands for all.
  std::vector<std::string> users = {};
};

struct connect_options {
  tls_files tls = {};

  /// The name that the node's certificate must have. If it is empty, the
  /// endpoint's host name is used.
  std::string server_name = {};

  /// Each call ends within this time, including any attempts to connect. From
  /// 100 ms to 10 minutes.
  duration timeout = std::chrono::seconds{3};

  std::size_t max_state_bytes = default_max_state_bytes;

  /// If it is positive, each connection goes to a random node, and is made anew
  /// after about this time. Otherwise the endpoints are tried in their order,
  /// and a connection lasts as long as it works.
  duration spread{0};
};

namespace internal {

inline constexpr std::uint16_t default_peer_port = 4801;

} // namespace internal

struct peer_options {
  /// "ADDRESS:PORT"; port 0 picks a free one. Empty in a process that only
  /// sends. Any address other than loopback needs `tls` or `trusted_network`.
  std::string listen = {};

  /// The files for mutual TLS. The certificate is used as a client certificate,
  /// and with `listen` also as a server certificate.
  tls_files tls = {};

  /// The name that the certificates of other processes must have. If it is
  /// empty, the host name in the address that they publish (their contact) is
  /// used.
  std::string server_name = {};

  /// Allows `listen` without TLS. Anyone who can reach that address then
  /// controls this process.
  bool trusted_network = false;

  /// Without `tls` and `trusted_network`, a peer on the loopback must run as
  /// the user of this process, as root, or as one of these. Each is a name or
  /// an ID, and "*" stands for all. Those users then control this process.
  std::vector<std::string> users = {};
};

/// Lets `backend::store_source`, and so the blocking API, open URLs such as
///
///     leasehold://a:4800,b:4800?ssl-ca=FILE&ssl-cert=FILE&ssl-key=FILE
void enable_node_urls() noexcept;

} // namespace leasehold

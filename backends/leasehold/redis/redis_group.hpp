// SPDX-License-Identifier: Apache-2.0
//
// The servers behind one URL: what the URL says, and what has been learned.
#pragma once

#include "leasehold/redis/redis_turns.hpp"
#include "leasehold/session/login.hpp"
#include "leasehold/session/store_call.hpp"
#include "leasehold/tls/store_tls.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::internal {

struct redis_endpoint {
  /// A host name or address or, if `port` is 0, the path of a Unix socket.
  std::string host;
  std::uint16_t port = 0;

  bool operator==(const redis_endpoint&) const = default;

  std::string text() const;

  /// The endpoint of another server that this one has announced. An empty host
  /// means this server's host. Returns nothing for an invalid port.
  std::optional<redis_endpoint> neighbour(std::string_view its_host,
                                          std::int64_t its_port) const;

  /// The target of a MOVED or ASK error that this server has sent.
  std::optional<redis_endpoint> redirection(std::string_view error) const;
};

struct redis_settings {
  std::vector<redis_endpoint> seeds;

  /// If set, the `seeds` (the hosts of the URL) are Sentinels, and this is
  /// their name for the primary.
  std::string sentinel;

  /// The login for Sentinels. If it is null, Sentinels that ask for a password
  /// get `login`.
  std::shared_ptr<login_source> sentinel_login;

  std::shared_ptr<login_source> login;

  /// Null without TLS.
  std::shared_ptr<store_tls> tls;

  int database = 0;

  /// How many replicas must have a write before it is confirmed.
  unsigned replicas = 0;

  /// Whether the URL has `replicas=`, as it must where failovers are automatic.
  bool has_replica_choice = false;

  /// Whether a server that forgets everything at a restart is refused.
  bool durable = true;

  /// Whether our keys have a time to live. A full server then also evicts them
  /// under the volatile-* policies.
  bool volatile_keys = false;

  /// The name of a key that never exists outside a script, and that scripts use
  /// for dummy writes: `spare_key` on a single server, and `slot_key` on a
  /// cluster, where it is in the same hash slot as our other keys. `slot_key`
  /// is empty if our keys share no slot.
  std::string spare_key;
  std::string slot_key;

  /// The key that holds the store's identity, a random name that tells it from
  /// other stores: `identity_key` on a single server, and `slot_identity_key`
  /// on a cluster. Both are empty if the URL has layout=locks.
  std::string identity_key;
  std::string slot_identity_key;

  /// The URL for messages.
  std::string display;

  /// The time limit for one call.
  duration timeout{0};
};

/// What all sessions that were opened from one store URL know about its
/// servers. Thread-safe.
class redis_group {
public:
  /// The server that is currently taken for the primary, and how often that has
  /// changed.
  struct belief {
    std::optional<redis_endpoint> primary;
    std::uint64_t changes = 0;
  };

  explicit redis_group(redis_settings given);

  const redis_settings settings;

  redis_turns turns{settings.timeout};

  /// Whether the servers form a Redis Cluster; unknown until a session has
  /// worked.
  std::optional<bool> is_cluster() const;

  bool has_worked() const {
    return is_cluster().has_value();
  }

  /// Whether there are discovery nodes: Sentinels or cluster nodes that can be
  /// asked for the primary.
  bool has_discovery_nodes() const;

  /// Notes that a session was opened, and whether its server is part of a
  /// cluster. Returns false if earlier sessions found the opposite.
  bool note_session(bool is_cluster);

  belief believed() const;

  /// Notes that a discovery node has named `primary`, and returns the primary
  /// to use. A Sentinel that missed a failover reports a lower `epoch`, and is
  /// ignored while others report a higher one.
  redis_endpoint note_primary(const redis_endpoint& primary,
                              std::int64_t epoch = 0);

  /// Notes whether `primary` belongs to another store. If so, it is never used,
  /// whichever node names it.
  void note_foreign(const redis_endpoint& primary, bool is_foreign);

  /// The random name of the store that the last session reached; empty if it
  /// has none.
  std::string identity() const;

  void note_identity(std::string found);

  /// The nodes to ask for the primary: the hosts of the URL, and the Sentinels
  /// or cluster nodes that they have named. Those that did not answer come
  /// last.
  std::vector<redis_endpoint> discovery_nodes() const;

  void note_discovery_nodes(std::vector<redis_endpoint> learned);

  void note_silence(const redis_endpoint& of, bool is_silent);

  bool is_silent(const redis_endpoint& x) const;

  /// Whether the certificate of `x` named a host of the URL instead of `x`
  /// itself.
  bool is_misnamed(const redis_endpoint& x) const;

  void note_misnamed(const redis_endpoint& x, bool is_misnamed);

  /// Returns the background thread that watches for a new primary, which all
  /// sessions share. Calls `start` to create it if there is none. The thread
  /// runs as long as somebody keeps the pointer.
  std::shared_ptr<void>
  share_watch(const std::function<std::shared_ptr<void>()>& start);

private:
  mutable std::mutex mtx_;
  std::optional<bool> is_cluster_;
  belief belief_;
  std::int64_t epoch_ = 0;
  limit_clock::time_point epoch_heard_;
  std::vector<redis_endpoint> learned_;
  std::vector<redis_endpoint> silent_;
  std::vector<redis_endpoint> misnamed_;
  std::vector<redis_endpoint> foreign_;
  std::string identity_;
  std::weak_ptr<void> watch_;
};

using redis_group_ptr = std::shared_ptr<redis_group>;

} // namespace leasehold::internal

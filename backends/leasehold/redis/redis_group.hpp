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

struct redis_place {
  /// The path of a Unix socket if the port is 0.
  std::string host;
  std::uint16_t port = 0;

  bool operator==(const redis_place&) const = default;

  std::string text() const;

  /// A place that the server here announces. Without a host it means its own.
  std::optional<redis_place> neighbour(std::string_view its_host,
                                       std::int64_t its_port) const;

  /// Where a MOVED or an ASK of the server here points.
  std::optional<redis_place> redirection(std::string_view error) const;
};

struct redis_settings {
  std::vector<redis_place> seeds;

  /// If set, the seeds are Sentinels, and this is their name for the primary.
  std::string sentinel;

  /// If it is null, Sentinels that ask for a password get `login`.
  std::shared_ptr<login_source> sentinel_login;

  std::shared_ptr<login_source> login;

  /// Null without TLS.
  std::shared_ptr<store_tls> tls;

  int database = 0;

  /// How many replicas must have a write before it is confirmed.
  unsigned replicas = 0;

  /// Whether a server that forgets everything at a restart is refused.
  bool durable = true;

  /// Whether the keys have a time to live, so that a server that is full would
  /// evict them under more policies.
  bool volatile_keys = false;

  /// A key that never exists, beside the others on a single server, and in
  /// their slot on a cluster. The latter is empty if they share no slot.
  std::string spare_key;
  std::string slot_key;

  /// The key of the store's identity, in these two forms. Empty for plain
  /// locks.
  std::string identity_key;
  std::string slot_identity_key;

  /// The URL for messages.
  std::string display;

  /// Upper limit for a call.
  duration timeout{0};
};

/// Shared by all sessions of a source. Thread-safe.
class redis_group {
public:
  /// Who the primary is said to be, and how often that has changed.
  struct belief {
    std::optional<redis_place> primary;
    std::uint64_t changes = 0;
  };

  explicit redis_group(redis_settings given);

  const redis_settings settings;

  redis_turns turns{settings.timeout};

  /// Nothing until a session has worked.
  std::optional<bool> is_cluster() const;

  bool has_worked() const {
    return is_cluster().has_value();
  }

  /// Whether there is somebody to ask for the primary.
  bool has_guides() const;

  /// Returns false if earlier sessions were with the other kind of server.
  bool note_session(bool is_cluster);

  belief believed() const;

  /// A Sentinel that missed a failover has a lower `epoch`, and is not believed
  /// while others say better. Returns who is believed to be the primary.
  redis_place note_primary(const redis_place& primary, std::int64_t epoch = 0);

  /// A primary of another store is never believed, whoever names it.
  void note_stranger(const redis_place& primary, bool is_stranger);

  /// Of the store that the last session had; empty if that has none.
  std::string identity() const;

  void note_identity(std::string found);

  /// The seeds and the learned Sentinels or nodes; silent ones come last.
  std::vector<redis_place> guides() const;

  void note_guides(std::vector<redis_place> learned);

  void note_silence(const redis_place& of, bool is_silent);

  bool is_silent(const redis_place& x) const;

  /// Whether its certificate had the name of a seed instead of its own.
  bool is_misnamed(const redis_place& x) const;

  void note_misnamed(const redis_place& x, bool is_misnamed);

  /// The one watch of the group, which lives as long as somebody keeps it.
  std::shared_ptr<void>
  share_watch(const std::function<std::shared_ptr<void>()>& start);

private:
  mutable std::mutex mtx_;
  std::optional<bool> is_cluster_;
  belief belief_;
  std::int64_t epoch_ = 0;
  limit_clock::time_point epoch_heard_;
  std::vector<redis_place> learned_;
  std::vector<redis_place> silent_;
  std::vector<redis_place> misnamed_;
  std::vector<redis_place> strangers_;
  std::string identity_;
  std::weak_ptr<void> watch_;
};

using redis_group_ptr = std::shared_ptr<redis_group>;

} // namespace leasehold::internal

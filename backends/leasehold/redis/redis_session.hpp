// SPDX-License-Identifier: Apache-2.0
//
// A server that is fit for leases and has our scripts.
#pragma once

#include "leasehold/redis/redis_peer.hpp"
#include "leasehold/redis/redis_replicas.hpp"

namespace leasehold::internal {

/// Scripts find the server's time in microseconds as `now`, and as the text
/// `at`, and begin their reply with that. A server that takes no writes may
/// have been replaced, and not know who holds what: a script whose answer
/// somebody acts upon begins with `refusal(key)`, of a text that may be
/// missing, and returns what that returns, if anything. Its second result is
/// what a server says that is full. What a stopped server
/// finds in its socket when it goes on is not run any more once its caller has
/// given up.
struct redis_script {
  enum class kind : std::uint8_t {
    /// Waits for no replica.
    unconfirmed,
    /// Its answer counts once the replicas have all that it saw and wrote.
    confirmed,
    /// Confirmed, and runs while its slot is half moved. It touches one key,
    /// writes if it succeeds, and concludes nothing from what is missing.
    roaming,
  };

  std::string text;
  kind use = kind::unconfirmed;
};

struct redis_session {
  struct loaded_script {
    std::string text;
    std::string digest;
    /// To be passed after the script's own keys; may be empty.
    redis_words more_keys;
    bool needs_replicas = false;
  };

  /// Finds the primary, or takes the server at `only`. Blocks.
  /// @throws redis_obstacle
  redis_session(const redis_group_ptr& group,
                const std::vector<redis_script>& wanted,
                const std::optional<redis_place>& only,
                const std::stop_token& stop);

  /// Whether the group has heard of another primary since.
  bool is_replaced() const {
    return peer.wire.is_unwanted && peer.wire.is_unwanted();
  }

  redis_peer peer;

  /// Whether scripts may write where commands may not.
  bool asks_first;

  replica_count replicas;

  std::vector<loaded_script> scripts;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// A connection to a server that is fit for leases and has loaded our scripts.
#pragma once

#include "leasehold/redis/redis_peer.hpp"
#include "leasehold/redis/redis_replicas.hpp"

namespace leasehold::internal {

/// A Lua script, which the session prefixes with a common head.
///
/// The head provides the server's time in microseconds as the number `now` and
/// the text `at`; each reply must begin with `at`. It also skips a call whose
/// deadline has passed, such as one that a stopped server finds in its socket
/// when it resumes.
///
/// A server that refuses writes may no longer be the primary, so its leases may
/// be out of date. A script that decides about leases therefore first calls the
/// head's function `refusal(key)`, with a string key that need not exist. Its
/// first result is an error reply if the server refuses writes, and the script
/// must then return that reply. Its second result is the error text if the
/// server is out of memory.
struct redis_script {
  enum class kind : std::uint8_t {
    /// The script's answer does not wait for any replica.
    unconfirmed,
    /// The answer counts only once the replicas have all that the script read
    /// and wrote.
    confirmed,
    /// As `confirmed`, but also runs while its cluster slot is being migrated.
    /// Such a script touches one key, writes if it succeeds, and concludes
    /// nothing from missing data.
    roaming,
  };

  std::string text;
  kind use = kind::unconfirmed;
};

struct redis_session {
  struct loaded_script {
    std::string text;
    std::string digest;
    /// Keys to pass after the script's own keys; may be empty.
    redis_words more_keys;
    bool needs_replicas = false;
  };

  /// Connects to the primary or, if `only` is set, to that server. Blocks.
  /// @throws redis_connect_error
  redis_session(const redis_group_ptr& group,
                const std::vector<redis_script>& wanted,
                const std::optional<redis_endpoint>& only,
                const std::stop_token& stop);

  /// Whether the group has heard of another primary since this session began.
  bool is_replaced() const {
    return peer.wire.is_unwanted && peer.wire.is_unwanted();
  }

  redis_peer peer;

  /// Whether a test write must be sent before each script. With
  /// `min-replicas-to-write`, a server refuses writes while it has too few
  /// replicas, but Redis 5 and 6 may still let scripts write. The test write
  /// fails then, so that the script is not sent.
  bool asks_first;

  replica_count replicas;

  std::vector<loaded_script> scripts;
};

} // namespace leasehold::internal

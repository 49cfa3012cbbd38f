// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/redis/redis_session.hpp"
#include "leasehold/session/session_opener.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace leasehold::internal {

/// Runs a fixed set of scripts on whichever server is the primary of a group. A
/// call on a lost connection reconnects, with a short pause after a failed
/// attempt. Not thread-safe.
class redis_connection {
public:
  /// With an `importer`, it connects to that node instead of the primary. That
  /// is the cluster node to which the slot of our keys is being migrated.
  redis_connection(redis_group_ptr group, std::vector<redis_script> scripts,
                   std::optional<redis_endpoint> importer = {});

  /// Connects if needed. The other calls do this by themselves.
  redis_answer connect(limit_clock::time_point end);

  /// Runs one of the scripts. It finds `arguments` from ARGV[2] on, because
  /// ARGV[1] is the deadline. `keys` must not be empty.
  redis_answer run(std::size_t script, const redis_words& keys,
                   const redis_words& arguments, limit_clock::time_point end);

  /// Subscribes to `channel` until the connection is lost. The connection can
  /// then run no other commands.
  redis_answer subscribe(std::string_view channel, limit_clock::time_point end);

  /// Waits for the next published message. If none arrives by `end`, or `stop`
  /// becomes readable, the connection is dropped.
  redis_answer next_message(limit_clock::time_point end, int stop);

  /// Closes the connection; the next call reconnects.
  void drop() noexcept;

private:
  using loaded_script = redis_session::loaded_script;

  redis_answer run_here(std::size_t script, const redis_words& keys,
                        const redis_words& arguments,
                        limit_clock::time_point end);

  /// Drops the connection if the error `got` shows that another server or a new
  /// login is needed. Returns whether to try again at once.
  bool leave_after(const redis_answer& got);

  /// Pauses briefly for a slot migration and returns true. Returns false if the
  /// migration is taking too long to wait for.
  bool await_move(limit_clock::time_point end);

  redis_connection& detour_to(const redis_endpoint& importer);

  /// Tests whether the server accepts writes, with a write that changes
  /// nothing.
  redis_answer ask_to_write(const redis_words& key,
                            limit_clock::time_point end);

  /// Runs a script by its digest, or sends its text if the server no longer has
  /// it.
  redis_answer evaluate(const loaded_script& script, const redis_words& rest,
                        limit_clock::time_point end);

  /// Sends one command and waits for its reply.
  redis_answer exchange(const redis_words& command,
                        limit_clock::time_point end);

  redis_answer await_replicas(limit_clock::time_point end);

  /// Waits until the last write has reached every replica that is in sync,
  /// since any of them could be promoted (ADR 80). It stops waiting for a
  /// replica that is too slow. `count` replicas have confirmed the write so
  /// far.
  redis_answer await_successors(std::int64_t count,
                                limit_clock::time_point end);

  /// Stores a random name under the store's identity key, unless that key
  /// exists. The name lets sessions tell this store from another one.
  void give_identity(limit_clock::time_point end);

  const redis_group_ptr group_;
  const std::vector<redis_script> scripts_;
  const std::optional<redis_endpoint> importer_;
  session_opener<redis_session> opener_;
  std::unique_ptr<redis_session> session_;
  /// A lent call has left its reply for the next call.
  bool has_unread_reply_ = false;
  std::shared_ptr<void> watch_;
  std::optional<window_time> denied_at_;

  /// When a slot migration was first seen, and the connection to its target
  /// node. Both are set only during a migration.
  std::optional<limit_clock::time_point> move_seen_;
  std::unique_ptr<redis_connection> detour_;

  /// How far the server's clock is ahead of ours, in microseconds; nothing
  /// before the first answer.
  std::optional<std::int64_t> ahead_;
};

} // namespace leasehold::internal

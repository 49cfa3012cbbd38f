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

/// Runs a few scripts on whichever server is the primary of a group. Heals by
/// itself: a call on a lost connection connects again, though after a failed
/// attempt not before a short pause. Not thread-safe.
class redis_connection {
public:
  /// `importer` is a node to which the slot is being moved, to be used in place
  /// of the primary.
  redis_connection(redis_group_ptr group, std::vector<redis_script> scripts,
                   std::optional<redis_place> importer = {});

  /// The other calls do this by themselves.
  redis_answer connect(limit_clock::time_point end);

  /// Runs one of the scripts, whose own arguments begin with ARGV[2]. There is
  /// at least one key.
  redis_answer run(std::size_t script, const redis_words& keys,
                   const redis_words& arguments, limit_clock::time_point end);

  /// Hears from now on what is published on `channel`, until the connection is
  /// lost. It is good for nothing else then.
  redis_answer subscribe(std::string_view channel, limit_clock::time_point end);

  /// The next message. The connection is lost if there is none until `end`, or
  /// when `stop` becomes readable.
  redis_answer next_message(limit_clock::time_point end, int stop);

  /// Gives the connection up; the next call makes another one.
  void drop() noexcept;

private:
  using loaded_script = redis_session::loaded_script;

  redis_answer run_here(std::size_t script, const redis_words& keys,
                        const redis_words& arguments,
                        limit_clock::time_point end);

  /// Leaves a server that refused because it is not the right one. Returns
  /// whether another attempt should follow at once.
  bool leave_after(const redis_answer& got);

  /// Pauses and returns true, unless the move is taking too long to wait for.
  bool await_move(limit_clock::time_point end);

  redis_connection& detour_to(const redis_place& importer);

  /// Whether the server takes writes, asked by one that changes nothing.
  redis_answer ask_to_write(const redis_words& key,
                            limit_clock::time_point end);

  /// Runs a script by its digest, or as a text if the server has lost it.
  redis_answer evaluate(const loaded_script& script, const redis_words& rest,
                        limit_clock::time_point end);

  /// Sends one command and waits for its reply.
  redis_answer exchange(const redis_words& command,
                        limit_clock::time_point end);

  redis_answer await_replicas(limit_clock::time_point end);

  /// Makes sure that Sentinels or a cluster promote no replica without the last
  /// write, which `count` of them have.
  redis_answer await_successors(std::int64_t count,
                                limit_clock::time_point end);

  /// Gives a store that has no identity one.
  void give_identity(limit_clock::time_point end);

  const redis_group_ptr group_;
  const std::vector<redis_script> scripts_;
  const std::optional<redis_place> importer_;
  session_opener<redis_session> opener_;
  std::unique_ptr<redis_session> session_;
  std::shared_ptr<void> watch_;
  std::optional<window_time> denied_at_;

  /// These two are set only while the slot is being moved.
  std::optional<limit_clock::time_point> move_seen_;
  std::unique_ptr<redis_connection> detour_;

  /// How far the server's clock is ahead of ours, in microseconds; nothing
  /// before the first answer.
  std::optional<std::int64_t> ahead_;
};

} // namespace leasehold::internal

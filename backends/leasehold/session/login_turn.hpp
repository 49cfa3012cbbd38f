// SPDX-License-Identifier: Apache-2.0
//
// Paces the logins to a MySQL or MariaDB server that has stalled (ADR 97).
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/support/immovable.hpp"

#include <chrono>
#include <exception>
#include <stop_token>
#include <string>

namespace leasehold::internal {

/// How long the next login to an address is put off after the newest of `count`
/// logins that still wait for the greeting there.
duration delay_beside_logins(std::size_t count) noexcept;

/// Thrown by an attempt that got no turn, and so has not asked any server.
struct login_put_off : std::exception {};

/// The right to begin one login at an address. The server bans a machine that
/// abandons many logins, so a login that waits for the greeting is never
/// closed, and the whole process must begin few of them.
class login_turn : immovable {
public:
  /// Waits about a second for the turn, unless `stop` comes first.
  login_turn(const std::string& address, const std::stop_token& stop);

  ~login_turn();

  /// Whether the login may begin.
  explicit operator bool() const noexcept {
    return is_given_;
  }

  /// Call this when the address has accepted the connection.
  void note_accepted() noexcept;

  /// Call this when the server has spoken. All that wait for a turn then get
  /// it, and older logins no longer count.
  void note_answer() noexcept;

  /// How many turns this process has that have not ended, at all addresses.
  static int count() noexcept;

private:
  struct line;
  struct all_lines;

  all_lines& all_;
  line* line_ = nullptr;
  std::chrono::steady_clock::time_point begun_;
  bool is_given_ = false;
  bool is_accepted_ = false;
  bool is_answered_ = false;
};

} // namespace leasehold::internal

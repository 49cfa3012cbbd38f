// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/stop_descriptor.hpp"
#include "leasehold/support/socket.hpp"

#include <poll.h>

#include <algorithm>
#include <atomic>

namespace leasehold::internal {

/// A login that its server has answered ends after this much silence, unless
/// the store's timeout is longer.
inline constexpr std::chrono::seconds longest_login_silence{20};

inline constexpr const char* login_too_late
  = "no connection within the time limit";

/// Tells a `session_opener` when the server answers the login on this thread.
/// The functions are static, because the callbacks of a client library have no
/// other way to the object. Outside a watched login they change nothing.
class login_watch {
public:
  using time_point = socket_deadline;

  login_watch(std::atomic<time_point>& answered_at, const std::stop_token& stop)
    : answered_at_(answered_at), stopped_(stop) {
    current_ = this;
  }

  ~login_watch() {
    current_ = nullptr;
  }

  /// Call it for each new socket, since it may lead to another server.
  static void forget_answers() noexcept {
    if (current_ != nullptr)
      current_->answered_at_ = time_point{};
  }

  static void note_answer() noexcept {
    if (current_ != nullptr)
      current_->answered_at_ = time_point::clock::now();
  }

  /// Returns `end`, or a later deadline if the server has answered.
  static time_point extended(time_point end) noexcept {
    auto at
      = current_ != nullptr ? current_->answered_at_.load() : time_point{};
    return at == time_point{} ? end : std::max(end, at + longest_login_silence);
  }

  /// Waits for the socket until `extended(end)`, or until the login is stopped.
  static bool await(int fd, short events, time_point end) noexcept {
    if (current_ == nullptr)
      return wait_for_socket(fd, events, end) == readiness::ready;
    auto& at = current_->answered_at_;
    if (at.load() != time_point{})
      note_answer();
    if (wait_for_socket(fd, events, extended(end), current_->stopped_.get())
        != readiness::ready)
      return false;
    // The server's silence begins only with the next wait. On a crowded
    // machine, the client may take seconds to compute its proof of the
    // password.
    if (events == POLLIN)
      at = time_point::clock::now() + longest_login_silence;
    return true;
  }

private:
  static inline thread_local login_watch* current_ = nullptr;

  std::atomic<time_point>& answered_at_;
  const stop_descriptor stopped_;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>

namespace leasehold::internal {

using backend::credentials;

/// How long a password file may still be out of date after the server has
/// changed the password. Kubernetes updates a mounted secret only at intervals.
inline constexpr std::chrono::minutes longest_rotation{5};

/// The credentials that all sessions opened from one store URL share (ADR 64).
/// Thread-safe. `log_in`, `current` and `has_changed` may block and throw a
/// std::exception, so they belong on the threads of a `session_opener`.
class login_source {
public:
  /// `read` fetches the current credentials; if it is empty, those of the URL
  /// are used. It is never called twice at once.
  login_source(credentials of_url, std::function<credentials()> read,
               const window_clock& clock = system_window_clock());

  /// Returns `connect(credentials)`. If the login is refused and the
  /// credentials have changed, it calls `connect` once more.
  /// `refusal_of(result)` points to the server's message if it refused the
  /// login, and is null otherwise. Throws as `refused` does.
  template <class Connect, class RefusalOf>
  auto log_in(Connect connect, RefusalOf refusal_of) {
    auto used = current();
    auto result = connect(used);
    if (refusal_of(result) != nullptr && has_changed(used)) {
      used = current();
      result = connect(used);
    }
    if (std::string* message = refusal_of(result))
      *message = refused(used, *message);
    else
      accepted();
    return result;
  }

  /// The latest credentials that could be read. Throws if no read has ever
  /// succeeded.
  credentials current();

  /// Whether the credentials now differ from `used`, which a server has
  /// refused. Reads them again, unless that was done a moment ago.
  bool has_changed(const credentials& used);

  /// Notes that a server has accepted a login.
  void accepted();

  /// Records a refused login. Returns the server's `message` without the
  /// password, and with any likely cause. If the credentials can be read again,
  /// a login has worked before, and the refusals began less than
  /// `longest_rotation` ago, a new password may be on its way. It then throws
  /// that text instead, so that the refusal counts as a temporary outage.
  std::string refused(const credentials& used, std::string message);

  /// Makes the next `current` read the credentials again. Does not wait for a
  /// read.
  void forget();

  /// Call this when an open session is denied access, perhaps because its user
  /// was replaced. Returns whether the session should log in anew and try
  /// again. It returns true at most once a second, and keeps the time of that
  /// in the session's `last_time`. Does not block.
  bool renews_after_denial(std::optional<window_time>& last_time);

private:
  /// Waits for the read of the credentials that is in progress, or starts one
  /// unless the last was too recent.
  void refresh(std::unique_lock<std::mutex>& guard);

  const credentials of_url_;
  const std::function<credentials()> read_;
  const window_clock& clock_;

  /// This mutex is not held while `read_` runs.
  std::mutex mtx_;
  std::condition_variable read_ended_;
  std::optional<credentials> known_;
  /// Why the last read failed; empty if it did not.
  std::string problem_;
  bool is_reading_ = false;
  bool is_stale_ = false;
  /// Set when a server has denied an open session access. `current` must then
  /// not return `known_` until the credentials have been read again.
  bool is_denied_ = false;
  bool has_worked_ = false;
  /// The least time between two reads. It grows with each read, until a login
  /// is accepted.
  duration pause_{0};
  window_time next_read_{0};
  std::optional<window_time> refused_since_;
};

} // namespace leasehold::internal

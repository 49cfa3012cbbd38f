// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/login.hpp"
#include "leasehold/session/store_call.hpp"

#include <condition_variable>
#include <functional>
#include <mutex>
#include <string>

namespace leasehold::internal::etcd {

/// What etcd gives for a password, shared by the sessions of a source. A login
/// costs the server a tenth of a second of CPU time, so a fleet that repeats
/// them in an outage would prolong it. Thread-safe.
class login_token {
public:
  /// Returns a token within the time given, or throws `call_failed`.
  using authenticate = std::function<std::string(const credentials&, duration)>;

  /// Logs in if there is none, unless another thread is doing that. Empty if
  /// etcd has no users. Throws as `login_source::log_in`, or `call_failed`.
  std::string get(login_source& source, const authenticate& ask,
                  duration timeout);

  /// Does nothing if there is a newer one.
  void forget(const std::string& token);

private:
  /// Returns why the credentials were refused, or nothing.
  std::string try_login(const credentials& as, const authenticate& ask,
                        duration timeout);

  std::mutex mtx_;
  std::condition_variable login_ended_;
  bool is_busy_ = false;
  std::string token_;

  // Of the last login. Only the thread that is busy changes them.
  credentials used_;
  std::string refusal_;
  limit_clock::time_point refused_until_;
  int failures_ = 0;
};

} // namespace leasehold::internal::etcd

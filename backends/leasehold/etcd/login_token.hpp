// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/login.hpp"
#include "leasehold/session/store_call.hpp"

#include <condition_variable>
#include <functional>
#include <mutex>
#include <string>

namespace leasehold::internal::etcd {

/// The token that etcd returns for a login, shared by the sessions of a source.
/// A login costs the server a tenth of a second of CPU time, so a fleet that
/// repeats logins in an outage would prolong it. Thread-safe.
class login_token {
public:
  /// Returns a token within the time given, or throws `call_failed`.
  using authenticate = std::function<std::string(const credentials&, duration)>;

  /// Returns the token. If there is none, it logs in, or waits for the thread
  /// that is doing so. The token is empty if etcd has authentication off.
  /// Throws as `login_source::log_in` does, or `call_failed`.
  std::string get(login_source& source, const authenticate& ask,
                  duration timeout);

  /// Discards `token`, unless a newer token has already replaced it.
  void forget(const std::string& token);

private:
  /// Logs in once. It fails if the credentials are refused, and throws on other
  /// errors.
  fallible<> try_login(const credentials& as, const authenticate& ask,
                       duration timeout);

  std::mutex mtx_;
  std::condition_variable login_ended_;
  bool is_busy_ = false;
  std::string token_;

  // The credentials and the result of the last login. Only the thread that has
  // set `is_busy_` changes them.
  credentials used_;
  std::string refusal_;
  limit_clock::time_point refused_until_;
  int failures_ = 0;
};

} // namespace leasehold::internal::etcd

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"

#include <functional>
#include <mutex>
#include <optional>

namespace leasehold::internal {

using backend::credentials;

/// The credentials that all sessions of a source share. Thread-safe. `current`
/// and `has_changed` may block and throw a std::exception, so they belong on
/// the threads of a `session_opener`.
class login_source {
public:
  /// `read` may be empty.
  login_source(credentials of_url, std::function<credentials()> read);

  credentials current();

  /// Reads them again, because a server has refused these.
  bool has_changed(const credentials& refused);

  /// Makes `current` read them again.
  void forget();

private:
  const credentials of_url_;
  const std::function<credentials()> read_;
  std::mutex mtx_;
  std::optional<credentials> known_;
};

} // namespace leasehold::internal

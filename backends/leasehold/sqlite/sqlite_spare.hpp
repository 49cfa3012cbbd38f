// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/sqlite/sqlite_connection.hpp"

#include <memory>
#include <mutex>

namespace leasehold::internal {

/// Passes the connection of a schema check on to a session of the same source,
/// which then need not open the file and parse its schema again. Keeps it only
/// while a session exists that has not connected yet. Thread-safe.
class sqlite_spare {
public:
  using connection_ptr = std::unique_ptr<sqlite_connection>;

  /// A session holds a claim until it connects. An offered connection is kept
  /// only while at least one claim exists.
  using claim = std::shared_ptr<connection_ptr>;

  claim make_claim() {
    std::lock_guard guard{mtx_};
    auto result = shared_.lock();
    if (!result)
      shared_ = result = std::make_shared<connection_ptr>();
    return result;
  }

  void offer(connection_ptr connection) {
    std::lock_guard guard{mtx_};
    if (auto shared = shared_.lock())
      shared->swap(connection);
  }

  /// Takes the offered connection; null if none was offered.
  connection_ptr take(const claim& shared) {
    std::lock_guard guard{mtx_};
    return std::move(*shared);
  }

private:
  std::mutex mtx_;
  claim::weak_type shared_;
};

} // namespace leasehold::internal

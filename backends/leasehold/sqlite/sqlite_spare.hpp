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

  /// Held by a session until it connects.
  using claim = std::shared_ptr<connection_ptr>;

  claim make_claim() {
    std::lock_guard guard{mtx_};
    auto result = place_.lock();
    if (!result)
      place_ = result = std::make_shared<connection_ptr>();
    return result;
  }

  void offer(connection_ptr connection) {
    std::lock_guard guard{mtx_};
    if (auto place = place_.lock())
      place->swap(connection);
  }

  /// Null if none was offered.
  connection_ptr take(const claim& place) {
    std::lock_guard guard{mtx_};
    return std::move(*place);
  }

private:
  std::mutex mtx_;
  claim::weak_type place_;
};

} // namespace leasehold::internal

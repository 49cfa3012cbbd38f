// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/store_call.hpp"

namespace leasehold::internal {

/// Tells a session to reconnect, at most every two seconds, while its listings
/// come from a replica. A session that never writes would otherwise stay with
/// the old primary after a switchover, and go on listing its old data.
class replica_reconnect {
public:
  /// Call this with each listing. Returns whether to drop the connection.
  bool is_due_after(const listing& got) {
    if (!got.is_replica || limit_clock::now() < until_)
      return false;
    until_ = limit_clock::now() + std::chrono::seconds{2};
    return true;
  }

private:
  limit_clock::time_point until_;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/store_call.hpp"

namespace leasehold::internal {

/// After a switchover, the old primary goes on answering lists from its old
/// data. So a session that only reads connects anew while it is on a replica.
class replica_stay {
public:
  /// Call it with each listing. Returns whether to drop the connection.
  bool ends_after(const listing& got) {
    if (!got.is_replica || limit_clock::now() < until_)
      return false;
    until_ = limit_clock::now() + std::chrono::seconds{2};
    return true;
  }

private:
  limit_clock::time_point until_;
};

} // namespace leasehold::internal

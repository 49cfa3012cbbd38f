// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/blocking/result.hpp"

namespace leasehold::fleet {

/// The units that a name could mean, of those with a record or in a running
/// pool.
struct namesakes {
  /// A unit has exactly this name.
  bool is_known = false;
  /// Another unit whose name begins with it; empty if there is none.
  std::string longer;
};

blocking::result<namesakes> read_namesakes(backend::store& store,
                                           const std::string& name);

} // namespace leasehold::fleet

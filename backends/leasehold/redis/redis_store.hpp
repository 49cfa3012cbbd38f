// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/internal/schema.hpp"
#include "leasehold/redis/redis_connection.hpp"

#include <cstddef>

namespace leasehold::internal {

struct redis_options {
  redis_connection_options connection;

  /// All keys begin with it.
  table_name table;

  std::size_t max_state_bytes = default_max_state_bytes;
};

backend::store_ptr make_redis_store(const redis_options& options);

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/random.hpp"

#include <cstdint>

namespace leasehold::internal {

/// A random ID by which a store recognizes a repeated acquire. It is never 0,
/// which means "no ID".
inline std::int64_t new_request_id(random_source& random) {
  return static_cast<std::int64_t>(random.next() >> 1) | 1;
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/random.hpp"

#include <cstdint>

namespace leasehold::internal {

/// By this a store recognizes the repeat of an acquire. It is never 0, which
/// means that there is none.
inline std::int64_t new_request_id(random_source& random) {
  return static_cast<std::int64_t>(random.next() >> 1) | 1;
}

} // namespace leasehold::internal

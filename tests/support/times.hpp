// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <chrono>

namespace leasehold::test {

/// The longest that a busy machine holds up a test. A call that is later than
/// this has waited for something else than its timeout. The benchmarks
/// `timeout/` and `reconnect/` judge how punctual calls are.
inline constexpr duration longest_stall = std::chrono::seconds{20};

} // namespace leasehold::test

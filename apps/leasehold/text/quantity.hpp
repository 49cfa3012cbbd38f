// SPDX-License-Identifier: Apache-2.0
//
// Rounded sizes and times.
#pragma once

#include "leasehold/duration.hpp"

#include <cstdint>
#include <string>

namespace leasehold::app {

/// "1 k", "17 M": for people.
std::string short_size(std::uint64_t bytes);

/// "0.3ms", "12ms", "1.5s": for people, of how long an answer took.
std::string short_time(duration x);

} // namespace leasehold::app

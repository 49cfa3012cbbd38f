// SPDX-License-Identifier: Apache-2.0
//
// Due times as people and commands write them.
#pragma once

#include "leasehold/schedule.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

namespace leasehold::internal {

/// "2027-03-01T02:00:00Z".
std::string due_text(std::int64_t due_us);

/// Reads "2027-03-01T02:00:00Z". It may have a space for the T, no seconds or
/// minutes, and an offset or else this machine's time zone. With `times`, it
/// must be a due time, and a date alone means the due time on that day.
/// Without, a date means midnight in UTC. Returns the time, or what is wrong
/// and what to do.
std::variant<std::int64_t, std::string>
parse_due(std::string_view text, const fleet::schedule* times = nullptr);

} // namespace leasehold::internal

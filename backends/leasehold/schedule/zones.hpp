// SPDX-License-Identifier: Apache-2.0
//
// The time zones in $TZDIR, or else in /usr/share/zoneinfo. Thread-safe.
#pragma once

#include <cctz/time_zone.h>

#include <optional>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// Loads a time zone. No name can reach a file outside the folder of zones. UTC
/// needs no file.
std::optional<cctz::time_zone> find_zone(std::string_view name);

/// Why `find_zone` has found nothing, and what to do.
std::string zone_problem(std::string_view name);

} // namespace leasehold::internal

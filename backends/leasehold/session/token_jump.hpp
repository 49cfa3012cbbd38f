// SPDX-License-Identifier: Apache-2.0
//
// Where fencing tokens go on once a store has forgotten some (ADR 93). A store
// issues fewer tokens than microseconds pass, so its clock is above all that
// were lost, however often a backup is restored.
#pragma once

#include <algorithm>
#include <cstdint>

namespace leasehold::internal {

/// No counter gets this far, so such a token was set by accident. Counters do
/// not follow it, which would leave no tokens for other leases.
inline constexpr auto implausible_token = std::int64_t{1} << 62;

/// Each jump adds this, for the tokens that others draw meanwhile.
inline constexpr std::int64_t jump_margin = 1'000'000;

/// The new value of a counter that was found behind `known`, a token that has
/// been issued. The SQL templates and the Lua scripts have the same rule.
constexpr std::int64_t jump_past(std::int64_t known,
                                 std::int64_t clock_us) noexcept {
  return known >= implausible_token ? known
                                    : std::max(known, clock_us) + jump_margin;
}

/// The new value of a counter that a restore has set back to `last`. If that is
/// ahead of the clock, the jump still grows with the time, so that a second
/// restore of the same backup goes further than the first.
constexpr std::int64_t jump_after_restore(std::int64_t last,
                                          std::int64_t clock_us) noexcept {
  constexpr std::int64_t minute_us = 60'000'000;
  return last > clock_us + minute_us && last < implausible_token
           ? last + clock_us / 1000
           : jump_past(last, clock_us);
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/failure.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace leasehold {

/// Default limit for the bytes of one checkpoint.
inline constexpr std::size_t default_max_state_bytes = 16u * 1024 * 1024;

namespace internal {

/// Longest work ID and holder ID, in bytes, on every store.
inline constexpr std::size_t max_identifier_bytes = 512;

/// Work IDs that begin with this are records of the fleet, not units of work.
inline constexpr std::string_view reserved_prefix = "leasehold:";

/// The leases that pools hold as members of a fleet.
inline constexpr std::string_view member_prefix = "leasehold:member/";

/// Pauses, handovers and drains. They stay in force when their writer dies.
inline constexpr std::string_view wish_prefix = "leasehold:wish/";

/// The records of entities: this, their type, `:` and their ID. It is not part
/// of `reserved_prefix`, all of whose records each pool reads every second.
inline constexpr std::string_view entity_prefix = "leasehold.entity/";

/// Says what is wrong with a work ID or holder ID, or returns an empty view if
/// it is good: valid UTF-8 without NUL, 1 to 512 bytes. IDs are compared byte
/// by byte on every store: no case folding, no normalisation, no trimming.
std::string_view identifier_problem(std::string_view id) noexcept;

/// Fails with that problem, as a sentence about `subject`, such as "work ID".
fallible<> check_identifier(std::string_view subject, std::string_view id);

/// An ID fit for a message: quoted, control characters escaped, and cut to 64
/// characters so that a message stays readable.
std::string printable(std::string_view id);

struct hidden_character {
  unsigned value = 0;
  /// In bytes; 0 if it is none.
  std::size_t size = 0;
};

/// What stands at the start of this UTF-8 text, if terminals obey it instead of
/// showing it: DEL, the controls from U+0080 to U+009F, line separators, what
/// changes the direction of text, and what has no width at all. Controls below
/// U+0020 are not looked for: JSON has them behind a backslash in any case.
hidden_character hidden_start(std::string_view text) noexcept;

} // namespace internal

} // namespace leasehold

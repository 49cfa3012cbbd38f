// SPDX-License-Identifier: Apache-2.0
//
// A history as text (ADR 42). Each entry is a newline and nine fields with tabs
// between them, newest first:
//
//     TOKEN EXIT NOTE REASON BEGAN UPDATED EXPIRES BYTES HOLDER
//
// EXIT is an exit mode, "lost" or "broken". Times are milliseconds; EXPIRES is
// empty after a release. A newline in HOLDER is written as byte 1, and bytes 1
// and 2 get a byte 2 in front. The SQL stores write the same in the fragment
// `line` of their history.sql.in, and Redis in its scripts.
#pragma once

#include "leasehold/backend/store.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace leasehold::internal {

inline constexpr std::string_view lost_exit = "lost";
inline constexpr std::string_view broken_exit = "broken";

/// In a listed history, this line separates the recent runs from the last
/// failure.
inline constexpr std::string_view failure_separator = "\n-";

/// An entry of a history, with its fields as they are stored.
struct stored_entry {
  std::int64_t number = 0;
  std::string exit = {};
  std::string note = {};
  std::string reason = {};
  std::int64_t began_us = 0;
  std::int64_t updated_us = 0;
  std::int64_t expires_us = 0;
  std::uint64_t state_bytes = 0;
  std::string holder_id = {};
};

/// The history entry for the current run of a row that was listed with its
/// details.
stored_entry stored_entry_of(const backend::row& record);

std::string to_text(const stored_entry& x);

/// Returns nothing unless `text` is one whole entry.
std::optional<stored_entry> parse_entry(std::string_view text);

/// The first `count` lines of a history, in which each line begins with a
/// newline.
std::string_view first_lines(std::string_view lines, std::size_t count);

/// Changes the exit of the run with token `number` from "expired" to "lost",
/// and adds `note` to its entry.
std::string with_loss(std::string_view lines, std::int64_t number,
                      std::string_view note);

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// Text files as editors, spreadsheets and other systems save them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::config::internal {

bool is_directory(const std::string& path);

/// Reads a whole file of at most `limit` bytes; returns the reason if it
/// cannot. Waits for the writer of a FIFO.
std::string read_text(const std::string& path, std::size_t limit,
                      std::string& into);

/// Converts UTF-16 and CR-only newlines, and removes a byte order mark.
std::string to_utf8(std::string text);

/// Removes whitespace and invisible characters from both ends.
std::string_view trimmed(std::string_view text) noexcept;

/// A pool with more units of work has an error in its range or file.
inline constexpr std::uint64_t max_units = 1'000'000;

/// Enough for `max_units` work IDs of ordinary length.
inline constexpr std::size_t max_work_file_bytes
  = std::size_t{64} * 1024 * 1024;

struct unit_line {
  std::size_t number = 0;
  std::string work_id;
  /// The original line if whitespace was trimmed from it, otherwise empty.
  std::string untrimmed;
};

/// The units in a work file or in the output of `work.command`; nothing if
/// there are more than `max_units`. A work ID may be quoted as in CSV. Lines
/// that differ only in surrounding whitespace count once.
std::optional<std::vector<unit_line>> units_in(const std::string& text);

} // namespace leasehold::config::internal

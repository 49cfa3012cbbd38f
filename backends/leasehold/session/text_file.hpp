// SPDX-License-Identifier: Apache-2.0
//
// Text files as editors and other systems save them.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace leasehold::internal {

bool is_directory(const std::string& path);

/// Reads a whole file of at most `limit` bytes; returns the reason if it
/// cannot. Waits for the writer of a FIFO.
std::string read_text(const std::string& path, std::size_t limit,
                      std::string& into);

/// Converts UTF-16 and CR-only newlines, and removes a byte order mark.
std::string to_utf8(std::string text);

/// Removes whitespace and invisible characters from both ends.
std::string_view trimmed(std::string_view text) noexcept;

} // namespace leasehold::internal

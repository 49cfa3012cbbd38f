// SPDX-License-Identifier: Apache-2.0
//
// The one reader of the text that users give in files and pipes.
#pragma once

#include "leasehold/failure.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold::internal {

bool is_directory(const std::string& path);

/// Reads the bytes of a whole file, at most `limit`. Waits for the writer of a
/// FIFO.
fallible<std::string> read_text(const std::string& path, std::size_t limit);

/// A line that cannot be used. `what()` continues a sentence about the line, as
/// in "is not UTF-8".
struct bad_text : std::runtime_error {
  bad_text(std::int64_t number, const std::string& reason)
    : std::runtime_error(reason), line(number) {
    // nop
  }

  /// The whole sentence, as in "line 3 is not UTF-8".
  std::string sentence() const {
    return "line " + std::to_string(line) + " " + what();
  }

  std::int64_t line;
};

/// Turns bytes into lines of UTF-8. A line ends with LF, CRLF or CR, and a byte
/// order mark is no part of the first. Errors never quote the text.
class line_reader {
public:
  explicit line_reader(std::string bytes) : buffer_(std::move(bytes)) {
    // nop
  }

  /// Reads from `fd` as the lines are needed, and may throw std::system_error.
  explicit line_reader(int fd) : fd_(fd) {
    // nop
  }

  /// The next line. The last one is what follows the last line end, so it is
  /// often empty.
  /// @throws bad_text if it has a NUL, is not UTF-8, or is too long.
  std::optional<std::string> next(std::size_t longest = std::string::npos);

  /// Some of the bytes that come next; empty at the end.
  std::string_view peek();

  /// The number of the line that was read last, from 1.
  std::int64_t number() const noexcept {
    return number_;
  }

  /// Whether that was the last line.
  bool has_ended() const noexcept {
    return has_ended_;
  }

private:
  /// Negative if all input is in the buffer.
  int fd_ = -1;
  std::string buffer_;
  std::size_t start_ = 0;
  std::int64_t number_ = 0;
  bool follows_cr_ = false;
  bool has_ended_ = false;
};

/// All lines of a `line_reader`.
/// @throws std::runtime_error that starts with `origin`.
std::vector<std::string> lines_in(const std::string& origin, std::string bytes);

/// Removes whitespace and invisible characters from both ends.
std::string_view trimmed(std::string_view text) noexcept;

/// Removes only `blanks` from both ends.
std::string_view trimmed(std::string_view text,
                         std::span<const std::string_view> blanks) noexcept;

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/transfer/export_line.hpp"

namespace leasehold::app {

/// Reads an export from a descriptor, and checks that it is whole. Errors are
/// `bad_line`, or std::system_error.
class export_reader {
public:
  explicit export_reader(int fd) : fd_(fd) {
    // nop
  }

  /// Call it first.
  export_head read_head();

  /// Nothing after the last record, when the input has ended.
  std::optional<exported_record> next();

  /// Its `records` are those that were read so far.
  const export_end& end() const noexcept {
    return end_;
  }

  /// The number of the line that was read last, or is missing.
  std::int64_t line() const noexcept {
    return line_;
  }

  /// The size of all lines so far.
  std::uint64_t bytes() const noexcept {
    return bytes_;
  }

private:
  /// The next line that is not blank; empty at the end.
  std::string_view next_line(std::size_t longest);

  /// Returns false at the end.
  bool read_more();

  const int fd_;
  std::string buffer_;
  std::size_t start_ = 0;
  bool has_ended_ = false;
  std::int64_t line_ = 0;
  std::uint64_t bytes_ = 0;
  std::string last_id_;
  export_end end_;
};

} // namespace leasehold::app

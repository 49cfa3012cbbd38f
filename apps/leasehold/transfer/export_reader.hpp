// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/input/invalid_input.hpp"
#include "leasehold/input/text_file.hpp"
#include "leasehold/transfer/export_line.hpp"

namespace leasehold::app {

/// A record is as it was exported, but must be repaired in its old store.
struct damaged_record : internal::invalid_input {
  using invalid_input::invalid_input;
};

/// Reads an export from a descriptor, and checks that it is whole. Errors are
/// `internal::invalid_input`, or std::system_error.
class export_reader {
public:
  explicit export_reader(int fd) : lines_(fd) {
    // nop
  }

  /// Reads the first line. Call it before `next`.
  export_head read_head();

  /// Returns the next record, or nothing after the last one, when the input has
  /// ended.
  std::optional<exported_record> next();

  /// The totals of the export. Until its end, `records` counts those that were
  /// read so far.
  const export_end& end() const noexcept {
    return end_;
  }

  /// The number of the line that was read last, or is missing.
  std::int64_t line() const noexcept {
    return std::max<std::int64_t>(lines_.number(), 1);
  }

  /// The size of all lines so far.
  std::uint64_t bytes() const noexcept {
    return bytes_;
  }

private:
  /// The next line that is not blank; empty at the end.
  std::string_view next_line(std::size_t longest);

  internal::line_reader lines_;
  std::string line_;
  std::uint64_t bytes_ = 0;
  std::string last_id_;
  export_end end_;
};

} // namespace leasehold::app

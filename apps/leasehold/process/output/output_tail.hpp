// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <string_view>

namespace leasehold::process {

/// The last bytes of a stream of errors. Thread-safe.
class output_tail {
public:
  void add(std::string_view bytes);

  /// At most 512 bytes, without the line end after them, without NUL, and
  /// without the rest of a character that was cut. If not all fits, stack
  /// traces are shortened first, so that the messages above them stay.
  std::string text() const;

private:
  mutable std::mutex mtx_;
  std::string bytes_;
};

using output_tail_ptr = std::shared_ptr<output_tail>;

/// The last lines of such a text that are no part of a stack trace.
std::string messages_in(std::string_view text, std::size_t count);

} // namespace leasehold::process

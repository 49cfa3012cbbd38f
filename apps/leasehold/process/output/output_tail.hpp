// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <string_view>

namespace leasehold::process {

/// Keeps the last bytes of a command's standard error. Thread-safe.
class output_tail {
public:
  void add(std::string_view bytes);

  /// Returns at most the last 512 bytes, without a final newline, NUL bytes or
  /// a partial UTF-8 character at the start. In output of more than 400 bytes,
  /// stack traces are shortened first, so that the messages above them are
  /// kept.
  std::string text() const;

private:
  mutable std::mutex mtx_;
  std::string bytes_;
};

using output_tail_ptr = std::shared_ptr<output_tail>;

/// Returns the last `count` lines of `text` that are not part of a stack trace.
std::string messages_in(std::string_view text, std::size_t count);

} // namespace leasehold::process

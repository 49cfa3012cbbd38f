// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/descriptor.hpp"

#include <cstdint>
#include <deque>
#include <initializer_list>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

enum class log_level : std::uint8_t { error, warning, info, debug };

enum class log_format : std::uint8_t { text, json };

/// One key and its value. The text format quotes values that a blank or a
/// quote would make ambiguous.
struct log_field {
  std::string_view key;
  std::string value;
};

/// Writes one line per change of state to standard error:
///
///     12:01:07 info  acquired work=shard-5 token=402 prior=expired
///
/// or the same as one JSON object. Lines for journald carry a priority, and
/// text has no time there. Thread-safe; a line is written by one call, so lines
/// of several processes do not mix.
class logger {
public:
  logger(log_level level, log_format format);

  bool shows(log_level level) const noexcept {
    return level <= level_;
  }

  /// `event` is a stable name such as `acquired`. If standard error is blocked,
  /// lines are dropped and counted, because renewals must not wait for it.
  void write(log_level level, std::string_view event,
             std::initializer_list<log_field> fields);

  /// The last lines above the debug level, as text with their time.
  /// Oldest first.
  std::vector<std::string> recent() const;

private:
  std::string format(log_level level, std::string_view event,
                     std::initializer_list<log_field> fields) const;

  log_level level_;
  log_format format_;
  bool journald_;
  /// Standard error, if that is a terminal.
  process::descriptor terminal_;
  mutable std::mutex mtx_;
  std::deque<std::string> recent_;
  std::uint64_t lost_lines_ = 0;
  /// The unwritten end of a line, after a partial write.
  std::string unwritten_;
};

} // namespace leasehold::app

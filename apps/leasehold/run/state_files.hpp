// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/stat.h>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace leasehold::app {

/// Writes the file of `--state-in`, readable by its owner only. Returns an
/// errno value, or 0.
int write_state_in(const std::string& path, std::string_view state);

/// The file of `--state-out`. It counts only if this run's command wrote it: an
/// earlier run may have left one behind.
class state_out_file {
public:
  /// @pre The command has not started yet.
  explicit state_out_file(std::string path);

  /// Sets `state` unless the file is missing, empty or unchanged. Returns an
  /// errno value, or 0.
  int read(std::optional<std::string>& state);

  /// The modification time that `read` found.
  std::chrono::system_clock::time_point written() const {
    return written_;
  }

private:
  std::string path_;
  struct stat before_ = {};
  std::chrono::system_clock::time_point written_;
};

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace leasehold::process {

struct captured_output {
  std::string text;
  /// How the command has failed, in words that follow its name, such as "did
  /// not end within 5s". Empty if it has exited with 0.
  std::string problem;
};

/// Runs a command, and blocks until it has ended. A guard process is the
/// command's parent, and kills it if it runs longer than `limit` or prints more
/// than `max_bytes`. The command has no input, and its standard error is
/// discarded. An empty `directory` means ours. Works on any thread, with or
/// without a supervisor in the process.
captured_output capture_output(const std::vector<std::string>& argv,
                               duration limit, std::size_t max_bytes,
                               const std::string& directory);

} // namespace leasehold::process

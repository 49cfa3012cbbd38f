// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/process/descriptor.hpp"
#include "leasehold/run/run_settings.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace leasehold::app {

struct line_batch {
  /// Its work ID is the name of the batch.
  run_settings settings;
  std::vector<std::string> work_ids;
  /// How many commands run at once.
  std::uint32_t jobs = 1;
};

/// Runs the command for each line that is not done, and returns the exit code
/// of `each`. The commands get the descriptors in `passed`.
/// @pre No other thread exists.
int run_lines(line_batch batch, const backend::store_source& source,
              logger& log, std::vector<process::descriptor> passed);

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace leasehold::config::internal {

/// The text that a shell in the command runs with -c; null if there is none.
const std::string* script_in(const std::vector<std::string>& command);

} // namespace leasehold::config::internal

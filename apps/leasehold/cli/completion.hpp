// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/cli/words.hpp"

namespace leasehold::app {

/// What the scripts of `leasehold completion` ask: one candidate a line for
/// the last of `words`, with a tab and a description behind it.
std::string complete(CLI::App& app, std::vector<std::string> words);

} // namespace leasehold::app

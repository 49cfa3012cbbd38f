// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace CLI {

class App;

} // namespace CLI

namespace leasehold::app {

/// What the scripts of `leasehold completion` ask: one candidate a line for
/// the last of `words`, with a tab and a description behind it.
std::string complete(CLI::App& app, std::vector<std::string> words);

} // namespace leasehold::app

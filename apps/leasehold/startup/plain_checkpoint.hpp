// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <span>

namespace leasehold::app {

/// Serves the forms of `checkpoint` that a script repeats at every step, before
/// any option is declared. Returns the exit code, or nothing for any other
/// command line, mistaken ones included.
std::optional<int> run_plain_checkpoint(std::span<char* const> words);

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <span>

namespace leasehold::app {

/// A fast path for the forms of `checkpoint` that a script repeats at every
/// step, which skips the setup of the option parser. Returns the exit code, or
/// nothing for any other command line, including invalid ones.
std::optional<int> run_plain_checkpoint(std::span<char* const> words);

} // namespace leasehold::app

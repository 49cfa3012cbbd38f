// SPDX-License-Identifier: Apache-2.0
//
// Whether a command has input. If so it can run only once, because a second run
// would get what the first has left over.
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/process/descriptor.hpp"

#include <optional>
#include <span>
#include <string>

namespace leasehold::app {

/// The first descriptor that may deliver data, among standard input and
/// `passed`. It consumes nothing, and a terminal does not count. A pipe or a
/// socket that is open and empty counts, unless it ends within `patience`.
std::optional<int> find_input(std::span<const process::descriptor> passed,
                              duration patience = {});

/// Tells the user of a shell how to take that input from a command.
std::string advice_on_input(int fd);

} // namespace leasehold::app

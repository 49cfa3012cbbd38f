// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>

namespace leasehold::process {

/// Returns the text of an errno value, with the resource limits that may have
/// caused it.
std::string explain_shortage(int code);

/// Checks that `count` threads can be started, so that the program does not
/// fail halfway through its start. Call it before any other thread exists.
/// @throws std::system_error which names the limit.
void need_threads(std::size_t count);

} // namespace leasehold::process

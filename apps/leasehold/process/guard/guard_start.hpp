// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/guard/guard_loop.hpp"

/// How a guard starts its command. It neither allocates nor locks, and needs no
/// C++ library, so it runs in the small program and in a fork alike.
namespace leasehold::process {

/// Parses the words OWNER KILL-AT RESERVE CGROUP USER. Call it only once in a
/// process.
guard_task read_task(char* const* words) noexcept;

/// Starts the command that `variables` describe (see start_order.hpp), and
/// guards it. Exits with 64 if they are not a valid start order.
/// @pre All signals are blocked.
[[noreturn]] void carry_out_order(char* const* variables) noexcept;

} // namespace leasehold::process

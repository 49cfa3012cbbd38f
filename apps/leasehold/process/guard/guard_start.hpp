// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/guard/guard_loop.hpp"

/// How a guard, the parent process of a command, starts that command. The code
/// neither allocates nor locks, and needs no C++ library, so it runs both in
/// the program lease-guard and in a fork of leasehold.
namespace leasehold::process {

/// Starts the command that `variables` describe (see start_order.hpp), and
/// guards it. Exits with 64 if they are not a valid start order.
/// @pre All signals are blocked.
[[noreturn]] void carry_out_order(char* const* variables) noexcept;

} // namespace leasehold::process

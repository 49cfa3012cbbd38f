// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/error.hpp"

#include <exception>
#include <string>

namespace leasehold::app {

/// Scripts rely on these; see docs/reference/commands.md.
namespace exit_code {

inline constexpr int ok = 0;
/// The answer is "no", or a pool ended without success.
inline constexpr int no = 1;
inline constexpr int usage = 64;
inline constexpr int bad_data = 65;
/// Unreachable or silent; the outcome may be unknown.
inline constexpr int store_unavailable = 69;
inline constexpr int bug = 70;
/// The machine lacks something that it may have later.
inline constexpr int shortage = 71;
/// Standard input or output failed, for example because a disk is full.
inline constexpr int io_failed = 74;
inline constexpr int not_acquired = 75;
inline constexpr int refused = 77;
inline constexpr int bad_config = 78;
inline constexpr int lost = 79;
inline constexpr int paused = 80;
inline constexpr int handed_over = 81;
/// As timeout(1).
inline constexpr int timed_out = 124;

/// Makes `end_process` end the process by this signal.
constexpr int by_signal(int number) {
  return -number;
}

} // namespace exit_code

/// Thrown to end a command whose error has been printed; main() catches it.
struct command_failed {
  int exit_code;
};

/// The exit code for a failed store call or operation.
int exit_code_of(ec code, ec also = ec::none) noexcept;

/// The exit code for something that this machine does not provide.
int exit_code_of(const std::exception& x) noexcept;

/// Ends the process at once, without its exit handlers.
[[noreturn]] void end_process(int code) noexcept;

/// When all is done and said: ends the process in a moment, if it has not ended
/// by itself, and removes `folder`. Calls to a store that does not answer keep
/// their threads as long as they may take, and nobody is to wait for that.
void end_soon(int code, std::string folder);

} // namespace leasehold::app

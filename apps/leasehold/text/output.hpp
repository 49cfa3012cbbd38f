// SPDX-License-Identifier: Apache-2.0
//
// The standard streams: data on standard output, messages on standard error.
#pragma once

#include "leasehold/globals.hpp"

#include <string_view>

namespace leasehold::app {

/// Data, on standard output. A failure is kept for `finish_output`.
void print(std::string_view text);

/// Writes out what was printed. Returns `code`, or the code of a failure to
/// print, which it has reported.
int finish_output(int code);

/// For a process that goes on without anybody who reads its output: what stands
/// for a closed standard stream takes and gives nothing, without an error.
void do_without_closed_streams();

/// A line on standard error. Whether anybody can read it makes no difference to
/// what the program does, so failures are ignored.
void tell(std::string_view text);

/// "leasehold: TEXT" on standard error.
void complain(std::string_view text);

/// Whether something may be done that cannot be taken back: with `--yes`, or if
/// a person on a terminal says so. Returns `exit_code::ok`, or the code of what
/// it complained about.
int confirm(const globals& flags, std::string_view what);

} // namespace leasehold::app

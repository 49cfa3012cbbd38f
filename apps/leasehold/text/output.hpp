// SPDX-License-Identifier: Apache-2.0
//
// The standard streams: data on standard output, messages on standard error.
#pragma once

#include "leasehold/globals.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

/// Writes data to standard output. `finish_output` reports any failure.
void print(std::string_view text);

/// Flushes the output. Returns `code`, or reports a write error and returns the
/// exit code for that.
int finish_output(int code);

/// Points standard input and output to /dev/null if they are open only in the
/// wrong direction, so that using them does not fail.
void do_without_closed_streams();

/// Writes a line to standard error, ignoring failures.
void print_stderr(std::string_view text);

/// Prints an error or a warning on standard error, as "leasehold: TEXT".
void print_diagnostic(std::string_view text);

/// Makes `print_stderr` and `print_diagnostic` append their lines to `to`
/// instead of writing them, until this is called with null. Use it only on the
/// main thread.
void hold_messages(std::vector<std::string>* to);

/// Prints an error, and ends the command with `code` by throwing
/// `command_failed`. Call it only on the main thread, while no lease is held.
[[noreturn]] void fail(int code, std::string_view text);

/// Prints an error and ends the process, from any thread and without unwinding.
[[noreturn]] void fail_at_once(int code, std::string_view text);

/// Makes `fail_at_once` call `report`, which prints the error instead and
/// returns the exit code.
/// @pre No other thread exists.
void report_sudden_failures(int (*report)(std::string_view text));

/// Asks before an irreversible action, unless `--yes` was given. Fails unless
/// the answer is yes.
void confirm(const globals& flags, std::string_view what);

} // namespace leasehold::app

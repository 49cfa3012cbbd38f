// SPDX-License-Identifier: Apache-2.0
#include "leasehold/startup/in_run.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/quantity.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

namespace leasehold::app::in_run {

namespace {

using process::read_result;

/// Returns `got` if the request has succeeded, and otherwise fails with its
/// error. The request went to the runner: the leasehold process that holds the
/// lease for this command.
checkpoint_result require_reply(checkpoint_result got) {
  if (got.ok())
    return got;
  auto is_outside = got.exit_code == exit_code::usage
                    && std::getenv("LEASEHOLD_SOCKET") == nullptr;
  fail(got.exit_code,
       fmt::format("checkpoint: {}{}", got.message,
                   is_outside
                     ? "\n  if leasehold did start it, something like sudo has "
                       "cleared the environment; keep the variable with: "
                       "sudo --preserve-env=LEASEHOLD_SOCKET"
                     : ""));
}

} // namespace

std::string read_input(std::size_t limit, bool may_be_empty,
                       const checkpoint_client* runner) {
  std::string state;
  auto end = process::read_all(STDIN_FILENO, limit, state);
  if (end == read_result::failed)
    fail(exit_code::io_failed,
         fmt::format("checkpoint: standard input cannot be read: {}; the "
                     "previous checkpoint is unchanged",
                     std::strerror(errno)));
  if (end == read_result::over_limit) {
    print_diagnostic(
      fmt::format("checkpoint: the state on standard input is larger than {} "
                  "bytes, which is the limit; store less, or a reference to it",
                  limit));
    if (runner != nullptr)
      runner->put(std::move(state));
    throw command_failed{exit_code::bad_data};
  }
  // Empty input usually means that the program before us in the pipe has
  // failed.
  if (state.empty() && !may_be_empty)
    fail(exit_code::bad_data,
         "checkpoint: standard input is empty; the previous checkpoint is "
         "unchanged (to clear it: leasehold checkpoint put --empty)");
  return state;
}

int put(const checkpoint_client& runner, bool may_be_empty,
        const std::string& progress_flag) {
  auto progress = internal::parse_progress(progress_flag);
  if (!progress && !progress_flag.empty())
    fail(exit_code::usage,
         fmt::format("--progress {}: expected DONE/TOTAL or DONE in whole "
                     "numbers, such as 40/5000; nothing was stored",
                     internal::printable(progress_flag)));
  // Ask the runner before reading the input, so that endless input or a run
  // that is over fails early.
  auto limit = ask_window(runner).max_state_bytes;
  require_reply(
    runner.put_with_retry(read_input(limit, may_be_empty, &runner), progress));
  return exit_code::ok;
}

std::optional<std::string> ask_state(const checkpoint_client& runner) {
  return require_reply(runner.get()).state;
}

checkpoint_result ask_window(const checkpoint_client& runner) {
  return require_reply(runner.window());
}

int print_state(const std::optional<std::string>& state) {
  if (!state)
    return exit_code::no;
  print(*state);
  // On a terminal, end the line, so that the next prompt starts on its own.
  if (isatty(STDOUT_FILENO) != 0 && !state->ends_with('\n'))
    print("\n");
  return exit_code::ok;
}

int print_window(const checkpoint_result& window) {
  print(fmt::format("{:.3f}\n", to_seconds(window.window_left)));
  return window.stop_requested ? exit_code::no : exit_code::ok;
}

int print_stop_reason(const std::string& reason) {
  if (reason.empty())
    return exit_code::no;
  print(reason + '\n');
  return exit_code::ok;
}

} // namespace leasehold::app::in_run

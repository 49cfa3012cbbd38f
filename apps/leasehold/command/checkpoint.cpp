// SPDX-License-Identifier: Apache-2.0
#include "leasehold/child_worker/holder.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/process/checkpoint/checkpoint_client.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/records.hpp"

#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace leasehold::app {

namespace {

using process::checkpoint_client;

int show_state(const globals& flags, const std::optional<std::string>& state) {
  if (asks_for_document(flags)) {
    print_document(flags, {{"state_base64", base64_or_null(state)}});
  } else if (state) {
    print(*state);
    // On a terminal, end the line, so that the next prompt starts on its own.
    if (isatty(STDOUT_FILENO) != 0 && !state->ends_with('\n'))
      print("\n");
  }
  return state ? exit_code::ok : exit_code::no;
}

// ---------------------------------------------------------------------------
// Inside of a run: through its runner.

checkpoint_client runner_of(const globals& flags) {
  return checkpoint_client::from_environment(
    flags.timeout.empty() ? std::nullopt
                          : std::optional{timeout_of(flags, {})});
}

/// Returns `got` if the request has succeeded, and otherwise fails with its
/// error. The request went to the runner: the leasehold process that holds the
/// lease for this command.
process::checkpoint_result require_reply(process::checkpoint_result got) {
  if (got.ok())
    return got;
  auto is_outside = got.exit_code == exit_code::usage
                    && std::getenv("LEASEHOLD_SOCKET") == nullptr;
  fail(got.exit_code,
       formatted("checkpoint: {}{}", got.message,
                 is_outside
                   ? "\n  if leasehold did start it, something like sudo has "
                     "cleared the environment; keep the variable with: "
                     "sudo --preserve-env=LEASEHOLD_SOCKET"
                   : ""));
}

/// Reads the state to store from standard input, and fails if it exceeds
/// `limit`. Such a state is first sent to `runner`, so that the refusal also
/// appears in its log.
std::string read_input(std::size_t limit, bool may_be_empty,
                       const checkpoint_client* runner) {
  std::string state;
  auto end = process::read_all(STDIN_FILENO, limit, state);
  if (end == process::read_result::failed)
    fail(exit_code::io_failed,
         formatted("checkpoint: standard input cannot be read: {}; the "
                   "previous checkpoint is unchanged",
                   std::strerror(errno)));
  if (end == process::read_result::over_limit) {
    print_diagnostic(
      formatted("checkpoint: the state on standard input is larger than {} "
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
         formatted("--progress {}: expected DONE/TOTAL or DONE in whole "
                   "numbers, such as 40/5000; nothing was stored",
                   internal::printable(progress_flag)));
  // Ask the runner before reading the input, so that endless input or a run
  // that is over fails early.
  auto limit = require_reply(runner.window()).max_state_bytes;
  require_reply(
    runner.put_with_retry(read_input(limit, may_be_empty, &runner), progress));
  return exit_code::ok;
}

std::optional<int> plain_put(std::span<char* const> options) {
  constexpr std::string_view joined = "--progress=";
  auto may_be_empty = false;
  std::optional<std::string> progress;
  for (std::size_t i = 0; i < options.size(); ++i) {
    std::string_view word = options[i];
    if (word == "--empty")
      may_be_empty = true;
    else if (!progress && word == "--progress" && i + 1 < options.size())
      progress = options[++i];
    else if (!progress && word.starts_with(joined))
      progress = word.substr(joined.size());
    else
      return {};
  }
  if (progress && !internal::parse_progress(*progress))
    return {};
  return put(runner_of({}), may_be_empty, progress.value_or(""));
}

int get_own(const globals& flags) {
  return show_state(flags, require_reply(runner_of(flags).get()).state);
}

int show_window(const globals& flags) {
  auto got = require_reply(runner_of(flags).window());
  if (asks_for_document(flags))
    print_document(flags, {{"window_seconds", to_seconds(got.window_left)},
                           {"stop_requested", got.stop_requested},
                           {"stop_reason", text_or_null(got.stop_reason)}});
  else
    print(formatted("{:.3f}\n", to_seconds(got.window_left)));
  return got.stop_requested ? exit_code::no : exit_code::ok;
}

int show_stop_reason(const globals& flags) {
  auto reason = require_reply(runner_of(flags).window()).stop_reason;
  if (asks_for_document(flags))
    print_document(flags, {{"stop_reason", text_or_null(reason)}});
  else if (!reason.empty())
    print(reason + '\n');
  return reason.empty() ? exit_code::no : exit_code::ok;
}

// ---------------------------------------------------------------------------
// Outside of a run: past the runner, in the store.

int get_stored(const globals& flags, const std::string& work_id) {
  auto found = find_lease(flags, work_id, true, true);
  return show_state(flags, found.lease().state);
}

struct put_options {
  std::string work_id;
  std::int64_t number = 0;
  std::string holder;
  std::string progress;
  std::string reason;
  bool may_be_empty = false;
};

/// Fails unless the state may be replaced behind its holder's back. A live
/// holder goes on from what it has in memory, and stores that.
void check_put(const globals& flags, const found_lease& found,
               const put_options& options) {
  auto& x = found.lease();
  auto now = found.got.now_us;
  require_token(flags, found, options.number, options.holder);
  if (state_of(x, now) == "held" && options.holder.empty())
    fail(exit_code::refused,
         formatted(
           "{} is {}, and its next checkpoint would overwrite this\n  stop the "
           "holder first, break the lease, or override with --holder {}",
           internal::printable(x.work_id), describe_lease(x, now),
           as_name(x.holder_id)));
}

int put_released(const globals& flags, const found_lease& found,
                 const put_options& options, std::string state) {
  auto& work_id = found.lease().work_id;
  auto answer = fleet::correct_checkpoint(
    *found.session, {work_id, options.number, std::move(state), operator_name(),
                     options.reason});
  if (answer.why().code == ec::fenced)
    fail(exit_code::refused, answer.why().detail);
  auto got = require_value(found.source, std::move(answer));
  if (got.is_spent)
    print_diagnostic(
      internal::printable(work_id)
      + " runs afresh and its last run has succeeded, so its next run "
        "will not find this checkpoint");
  if (!flags.quiet)
    print_stderr(formatted(
      "replaced the checkpoint of {} (now token {}){}",
      internal::printable(work_id), got.number,
      got.due_us == 0 ? ""
                      : "; to finish its run, use trigger or run with --due "
                          + internal::due_text(got.due_us)));
  return exit_code::ok;
}

int put_stored(const globals& flags, const put_options& options) {
  require_text("--reason", options.reason);
  auto found = find_lease(flags, options.work_id);
  check_put(flags, found, options);
  auto state
    = read_input(config::most_state_bytes, options.may_be_empty, nullptr);
  if (found.lease().exit != exit_mode::none)
    return put_released(flags, found, options, std::move(state));
  // A time in the past: the state changes, and the expiry stays as it is.
  execute(found, backend::operation::checkpoint(
                   found.tok(), -internal::max_duration, std::move(state)));
  return exit_code::ok;
}

// ---------------------------------------------------------------------------

void add_put(CLI::App& cmd, globals& flags, chosen& run) {
  auto* put_cmd
    = cmd.add_subcommand("put", "Store standard input and extend the lease");
  auto options = std::make_shared<put_options>();
  auto* work = put_cmd->add_option("work", options->work_id,
                                   "Outside a run: store the checkpoint for "
                                   "this work ID, without extending its lease");
  auto* number
    = put_cmd
        ->add_option("--expect-token", options->number,
                     "With a work ID: the token that the lease must have")
        ->needs(work);
  work->needs(number);
  put_cmd
    ->add_option(
      "--holder", options->holder,
      "With a work ID: store it even though this holder still holds the lease")
    ->needs(work);
  put_cmd
    ->add_option("--reason", options->reason,
                 "With a released work ID: why; shown in the history")
    ->needs(work);
  put_cmd->add_flag("--empty", options->may_be_empty,
                    "Accept empty input, which clears the checkpoint");
  put_cmd
    ->add_option("--progress", options->progress,
                 "How far the work is, such as 40/5000, for list, top and the "
                 "status page")
    ->excludes(work);
  set_action(*put_cmd, run, [&flags, options, work] {
    return work->count() > 0
             ? put_stored(flags, *options)
             : put(runner_of(flags), options->may_be_empty, options->progress);
  });
}

void add_get(CLI::App& cmd, globals& flags, chosen& run) {
  auto* get_cmd = cmd.add_subcommand(
    "get", "Print the last checkpoint; exits 1 if there is none");
  auto work_id = std::make_shared<std::string>();
  auto* work = get_cmd->add_option(
    "work", *work_id, "Outside a run: print the checkpoint of this work ID");
  set_action(*get_cmd, run, [&flags, work_id, work] {
    return work->count() > 0 ? get_stored(flags, *work_id) : get_own(flags);
  });
}

} // namespace

void add_checkpoint(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand(
    "checkpoint", "Store or read the progress of a command under a lease");
  cmd->require_subcommand(1);
  cmd->footer(R"(Examples, inside and outside a run:
  echo "$line $count" | leasehold checkpoint put
  leasehold checkpoint window || leasehold checkpoint stop-reason
  leasehold checkpoint get shard-7 -c leasehold.yaml
  echo 401 | leasehold checkpoint put shard-7 --expect-token 412

Inside a run, this talks to leasehold through LEASEHOLD_SOCKET. While the store
is unavailable, put and get wait until --timeout or the end of the lease window.

Exits with 0 on success, 79 if the lease is lost or the run is over, 69 if the
store or leasehold is unavailable, 65 if the state is too large or empty, 74 if
standard input is unreadable, 64 outside a run.

With a work ID, it accesses the store directly, to inspect or repair a
checkpoint, which counts as no run. put then needs the lease's token, and fails
with 77 if the token differs, or the lease is still held (unless --holder names
the holder).

put cannot tell whether the program piping into it failed halfway. To be
safe, write to a file first and put the file once it is complete.)");
  add_put(*cmd, flags, run);
  add_get(*cmd, flags, run);
  auto* window_cmd = cmd->add_subcommand(
    "window", "Print the seconds left in the lease window; "
              "exits 1 if the work should stop");
  set_action(*window_cmd, flags, run, show_window);
  auto* reason_cmd = cmd->add_subcommand(
    "stop-reason", "Print why the work should stop: handover, pause, stop, "
                   "timeout, stuck or lost; exits 1 if it may go on");
  set_action(*reason_cmd, flags, run, show_stop_reason);
}

std::optional<int> run_plain_checkpoint(std::span<char* const> words) {
  // If LEASEHOLD_TIMEOUT is set, leave the command line to the full parser. No
  // other global option affects the forms of `checkpoint` that are handled
  // here.
  if (words.size() < 3 || std::string_view{words[1]} != "checkpoint"
      || std::getenv("LEASEHOLD_TIMEOUT") != nullptr)
    return {};
  std::string_view verb = words[2];
  if (verb == "put")
    return plain_put(words.subspan(3));
  if (words.size() > 3)
    return {};
  if (verb == "get")
    return get_own({});
  if (verb == "window")
    return show_window({});
  if (verb == "stop-reason")
    return show_stop_reason({});
  return {};
}

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
//
// `run`, `lock` and `lead`, which run one command under a lease.
#include "leasehold/command/command.hpp"
#include "leasehold/command/run_store.hpp"
#include "leasehold/command/run_words.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/run/command_input.hpp"
#include "leasehold/run/run_program.hpp"
#include "leasehold/support/format.hpp"

#include <unistd.h>

#include <chrono>
#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

/// Fails if `--missed all` would have to give a command its input twice.
void require_repeatable(internal::run_request request,
                        std::span<const process::descriptor> passed) {
  if (request.missed != fleet::missed_mode::all)
    return;
  // Whoever has started us may be about to close an empty pipe, as cron does.
  auto input = find_input(passed, 1s);
  if (!input)
    return;
  request.cannot_repeat
    = formatted("only the first run could read {}; {}",
                *input == STDIN_FILENO ? "standard input"
                                       : formatted("descriptor {}", *input),
                advice_on_input(*input));
  auto now = internal::to_time(system_store_clock()());
  if (auto spec = internal::resolve(request, now); !spec)
    fail(exit_code::usage, spec.error().detail);
}

int run_words_of(const globals& flags, const run_words& words) {
  auto passed = process::take_inherited();
  auto settings = check(flags, words);
  require_repeatable(settings.request, passed);
  if (auto limit = internal::parse_duration(flags.timeout);
      words.verb == "run" && limit >= (isatty(STDERR_FILENO) != 0 ? 0min : 1min)
      && words.time_limit.empty() && !flags.quiet
      && !is_exported("LEASEHOLD_TIMEOUT", flags.timeout))
    print_diagnostic(
      formatted("--timeout is for calls to the store; to limit the "
                "command, use --time-limit {}",
                flags.timeout));
  auto store = open_run_store(flags, settings, words.has_wait_option());
  auto log = logger_for(flags);
  return run_command(settings, store.source, log, std::move(passed));
}

/// The options that `run`, `lead` and `lock` have in common.
run_words& add_command_options(CLI::App& cmd, globals& flags, chosen& run,
                               const char* name, const char* description) {
  auto& words
    = add_shared_options(cmd, flags, run, run_words_of, name, description);
  cmd.add_flag("--shell", words.shell,
               "Join the command's words with spaces and run them with sh -c");
  cmd.add_option("--contact", words.settings.contact,
                 "Address to publish with the lease, for `leasehold where`");
  return words;
}

void add_held_exit(CLI::App& cmd, run_words& words, const char* name) {
  cmd
    .add_option(name, words.settings.held_exit,
                "Exit code if someone else holds the lease")
    ->check(CLI::Range(0, 255))
    ->capture_default_str();
}

CLI::Option* add_places(CLI::App& cmd, run_words& words) {
  return cmd
    .add_option(
      "--places", words.settings.request.places,
      "Let this many commands run under the name at once; each holds a lease "
      "NAME#1, NAME#2 and so on, and those that wait are served in order. "
      "They exclude a plain lock or run of the same name")
    ->check(CLI::Range(1u, internal::max_places));
}

void add_stop_options(CLI::App& cmd, run_words& words) {
  cmd
    .add_option("--grace", words.grace,
                "Time from a stop to KILL, and for leftover processes to "
                "finish; never outlasts the lease")
    ->capture_default_str();
  cmd.add_flag("--spare-children", words.settings.spares_children,
               "Send the stop signal, TERM and INT to the command alone, which "
               "stops its children itself; KILL still reaches all");
}

void add_process_options(CLI::App& cmd, run_words& words) {
  auto& settings = words.settings;
  cmd
    .add_option("--stop-signal", words.stop_signal,
                "Signal sent to the command when the lease is lost")
    ->capture_default_str();
  add_stop_options(cmd, words);
  cmd
    .add_option("--retired-exit", settings.retired_codes,
                "Exit code that retires the work, so that no later run "
                "starts; repeatable, or a list such as 10,11")
    ->check(CLI::Range(0, 255))
    ->delimiter(',')
    ->allow_extra_args(false);
  cmd
    .add_option(
      "--completed-exit", settings.completed_codes,
      "Exit code that means success even after a stop signal; repeatable")
    ->check(CLI::Range(0, 255))
    ->delimiter(',')
    ->allow_extra_args(false);
  cmd.add_flag("--keep-stderr", settings.keeps_stderr,
               "If the command fails, keep the end of its standard error in "
               "the history, where all readers of the store see it");
  cmd.add_option("--state-in", settings.state_in,
                 "Write the last checkpoint to this file before the command "
                 "starts; the file is empty if there is none");
  cmd.add_option("--state-out", settings.state_out,
                 "Store this file as the checkpoint when the command exits, "
                 "unless it is empty or the command did not write it");
  cmd.add_option("--stop-command", settings.stop_command,
                 "Shell command that stops work running elsewhere after the "
                 "command was stopped, such as \"docker rm -f NAME\"; must "
                 "exit with 0 once that work is gone");
  cmd.add_option("--on-lost", settings.on_lost,
                 "Shell command to run if the lease is lost; killed after 10s");
  cmd.add_option("--report", settings.report,
                 "Append a JSON line to this file saying why the run ended");
}

void add_lease_options(CLI::App& cmd, run_words& words) {
  auto leads = words.settings.is_election;
  for (auto* name : {"--ttl", "--holder", "--contact"})
    cmd.get_option(name)->group("Lease");
  cmd.option_defaults()->group("Lease");
  words.wait_option = cmd.add_option(
    "--wait", words.wait,
    leads ? "Give up after standing by for this long"
          : "Wait this long if the lease is held or the store is unavailable; "
            "a bare --wait after the work ID waits forever");
  words.wait_option->expected(0, 1);
  cmd
    .add_flag("--no-wait", words.no_wait,
              leads ? "Do not stand by" : "Do not wait for a present holder")
    ->excludes(words.wait_option);
  add_held_exit(cmd, words, "--held-exit");
  cmd.add_option("--renew", words.renew,
                 "Time between renewals (default: ttl / 2)");
  cmd.add_option("--margin", words.margin,
                 "Safety margin for clock drift, subtracted from the lease "
                 "window (default: ttl / 100 + 10ms)");
}

} // namespace

void add_run(CLI::App& app, globals& flags, chosen& run) {
  auto& cmd = *app.add_subcommand("run", "Run one command under a lease");
  cmd.footer(R"(Examples:
  leasehold run nightly --every day -- ./export.sh --full
  leasehold run billing --every day --missed all -- ./bill.sh
  leasehold run migration-7 --once -- ./migrate.sh
  leasehold run export --ttl 1m --wait 5m -- ./export.sh --full
  leasehold run nightly --afresh --due 2027-03-01 -- ./export.sh --full

With --every or --once, run waits for a present holder, and exits with 0 instead
of running if the work is done.

With --every, the command first runs for an earlier time that was just cut
short, or with --missed all for each that is not done. It finds its time in
LEASEHOLD_DATE and LEASEHOLD_DUE. run fails if any of these runs has failed. A
command that has input starts only once, and cannot have --missed all.

Exits with the command's exit code, or 128 + signal. Otherwise: 75 if someone
else holds the lease; 79 if it was lost (the message says whether the command
was stopped); 126 or 127 if the command could not be started; 69 if the store
was unavailable, even if only the release failed; 80 if the work is paused; 81
if it was handed over; 124 after --time-limit; 64 if it is refused for its
checkpoint. Retired work does not start, and the exit code is 0.

Signals are forwarded to the command and its child processes. TERM and INT stop
the run: exit code 0 is then no success, and run ends by that signal instead.
The command is killed after --grace, or at a second TERM or INT that comes at
least a second later. On a terminal, Ctrl-C stops the run but kills nothing; if
the command ignores it, press Ctrl-\ or send TERM to leasehold.

A SQLite file and its table are created on first use. On a server, run
leasehold schema apply once. With --config, store.schema decides.)");
  auto& words = add_command_options(cmd, flags, run, "work", "The work ID");
  add_period_options(cmd, words);
  cmd.add_option(
    "--at-most-every", words.at_most_every,
    "Exit with 0 instead of running if the last success, on any machine, began "
    "less than this long ago; waits for a present holder, who may yet fail");
  auto& afresh = words.settings.request.afresh;
  cmd.add_flag_callback(
    "--afresh", [&afresh] { afresh = true; },
    "Start anew after a success, and for each --due: resume only unfinished "
    "work");
  cmd
    .add_flag_callback(
      "--no-afresh", [&afresh] { afresh = false; },
      "Continue from any checkpoint. Without one of the two, a run is refused "
      "if it finds the checkpoint of a success or of another --due")
    ->excludes("--afresh");
  cmd.add_flag("--discard", words.settings.request.discard,
               "Delete a checkpoint for which the run would be refused");
  cmd.add_option(
    "--due", words.due,
    "The date or time that the run is for. Exit with 0 instead of running if "
    "it has succeeded; waits for a present holder");
  cmd.add_flag("--again", words.settings.request.again,
               "Run even if --every, --once or --due finds the work done");
  cmd.add_option("--late-after", words.late_after,
                 "Show the work as late if no success follows within this time "
                 "(default: 1.1 times --every, or twice --at-most-every)");
  cmd.add_option("--time-limit", words.time_limit,
                 "Stop the command after this long, and exit with 124");
  auto* places = add_places(cmd, words);
  add_process_options(cmd, words);
  add_exclusions(cmd);
  places->excludes("--retired-exit")->excludes("--state-out");
  cmd.get_option("--retired-exit")->excludes("--once");
  add_lease_options(cmd, words);
}

void add_lock(CLI::App& app, globals& flags, chosen& run) {
  auto& cmd = *app.add_subcommand(
    "lock", "Run one command under a lock, as flock does");
  cmd.footer(R"(Examples:
  leasehold lock nightly -- ./export.sh --full
  leasehold lock -n nightly -- ./export.sh --full
  leasehold lock -w 10 -E 1 nightly -- ./export.sh --full
  leasehold lock --shared archive -- ./backup.sh

Like flock, with its -w, -n and -E, but across all machines that share the
store. Waits for the lock by default; otherwise it behaves like run, with the
same exit codes. A lock is the lease of the same name, but is no run: it stores
no checkpoint, and changes nothing of a unit, even if it is killed. It removes a
record that only locks have used.

With --shared, the command is a reader. Readers run together, have no
checkpoint, and wait behind a writer that waits. -s names the store.

Plain locks, readers and places (--places) of one name wait for each other, and
get their turns in order. The records of places stay.)");
  auto& words
    = add_command_options(cmd, flags, run, "name", "The name of the lock");
  words.settings.request.lock = true;
  words.wait_option = cmd.add_option("-w,--wait", words.wait,
                                     "Wait at most this long (10, 500ms, 2m)");
  cmd.add_flag("-n,--nonblock,--nonblocking,--nb", words.no_wait,
               "Do not wait, even with -w");
  auto* alone = cmd.add_flag("-x,-e,--exclusive")
                  ->description("Hold the lock alone, which is the default");
  add_places(cmd, words);
  cmd
    .add_flag("--shared", words.settings.request.shared,
              "Hold the lock beside other readers, but beside no other holder")
    ->excludes(alone)
    ->excludes("--contact");
  add_exclusions(cmd);
  add_stop_options(cmd, words);
  add_held_exit(cmd, words, "-E,--conflict-exit-code");
}

void add_lead(CLI::App& app, globals& flags, chosen& run) {
  auto& cmd
    = *app.add_subcommand("lead", "Stand by, and run a command while leading");
  cmd.footer(R"(Examples:
  leasehold lead scheduler -- ./scheduler
  leasehold lead scheduler --once --ttl 10s -- ./scheduler

When the command exits or the lease is lost or handed over, lead stands by
again, as it does during a pause. TERM or INT ends it with exit code 0. With
--once, the other exit codes are those of run.

On a terminal, Ctrl-C goes to the command. If that kills the command or it exits
with 130, lead ends as well. After any other exit code, lead starts the command
again a second later; press Ctrl-C during that second to quit.)");
  auto& words
    = add_command_options(cmd, flags, run, "name", "The name of the election");
  words.settings.is_election = true;
  add_process_options(cmd, words);
  cmd.add_flag("--once", words.settings.has_one_term,
               "Exit after one term as leader");
  add_lease_options(cmd, words);
}

} // namespace leasehold::app

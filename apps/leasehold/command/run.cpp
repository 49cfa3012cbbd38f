// SPDX-License-Identifier: Apache-2.0
#include "leasehold/child_worker/holder.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/config/load_part.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/globals.hpp"
#include "leasehold/process/start_failure.hpp"
#include "leasehold/run/run_program.hpp"
#include "leasehold/run/wait_display.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/session/first_session.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/config_file.hpp"
#include "leasehold/store/first_contact.hpp"
#include "leasehold/store/fleet.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

// Anything shorter leaves no time to stop a process.
constexpr duration shortest_ttl = 500ms;
constexpr duration max_store_timeout = 5s;
constexpr duration min_store_timeout = 100ms;

/// The command line, before it is validated.
struct run_words {
  /// run, lead or lock.
  std::string verb;
  /// Options that need no conversion go straight in here.
  run_settings settings;
  /// Arguments that belong after "--".
  std::vector<std::string> stray;
  std::string ttl = "30s";
  std::string renew;
  std::string margin;
  std::string wait;
  std::string at_most_every;
  std::string due;
  std::string late_after;
  std::string time_limit;
  CLI::Option* wait_option = nullptr;
  bool no_wait = false;
  std::string grace = "10s";
  std::string stop_signal = "TERM";
  bool shell = false;
};

/// Parses durations; reports invalid ones and remembers that there were any.
class duration_reader {
public:
  duration read(std::string_view flag, const std::string& text, duration least,
                duration most = internal::max_duration) {
    auto got = internal::parse_duration(text);
    if (got && *got >= least && *got <= most)
      return *got;
    good_ = false;
    print_diagnostic(fmt::format(
      "{} {}: expected {}{}", flag, text.empty() ? "\"\"" : text,
      internal::duration_hint,
      got ? fmt::format(", from {} to {}", internal::format_duration(least),
                        internal::format_duration(most))
          : ""));
    return least;
  }

  bool good() const {
    return good_;
  }

private:
  bool good_ = true;
};

/// 0 if there is no such signal.
int signal_of(std::string_view word) {
  auto text = internal::to_upper(word);
  if (text.starts_with("SIG"))
    text.erase(0, 3);
  for (auto number = 1; number < SIGRTMIN; ++number)
    if (auto* name = sigabbrev_np(number);
        name != nullptr && (text == name || text == std::to_string(number)))
      return number;
  return 0;
}

/// The error for an option that took the work ID for its duration; empty if
/// none did.
std::string explain_taken_work(const run_words& words) {
  const std::pair<std::string_view, const std::string&> all[]
    = {{"--wait", words.wait},
       {"--ttl", words.ttl},
       {"--at-most-every", words.at_most_every},
       {"--late-after", words.late_after},
       {"--time-limit", words.time_limit},
       {"--grace", words.grace},
       {"--renew", words.renew},
       {"--margin", words.margin}};
  for (auto& [flag, value] : all)
    if (!value.empty() && !internal::is_digit(with_seconds(value)[0]))
      return fmt::format("{} took {} as its duration; write: leasehold {} {} "
                         "{} 1m -- COMMAND...",
                         flag, internal::printable(value), words.verb,
                         shell_word(value), flag);
  return {};
}

/// The error for a user who means flock's -c COMMAND, --timeout, or -s for a
/// shared lock; empty otherwise.
std::string explain_flock_option(const globals& flags) {
  auto& timeout = flags.timeout;
  if (!timeout.empty()
      && timeout.find_first_not_of("0123456789.") == std::string::npos)
    return fmt::format("--timeout {}: this is the store timeout and needs a "
                       "unit, as in {}s; to wait for the lock write -w {}",
                       timeout, timeout, timeout);
  if (is_file_given(flags) && access(flags.config.c_str(), F_OK) != 0)
    return fmt::format("-c {}: no such configuration file; put the command "
                       "after --: leasehold lock NAME -- \"$SHELL\" -c {}",
                       internal::printable(flags.config),
                       shell_word(flags.config));
  if (store_origin(flags) == "--store"
      && flags.store.find(':') == std::string::npos)
    return fmt::format(
      "-s {}: not a store URL; for a shared lock write --shared instead of -s",
      internal::printable(flags.store));
  return {};
}

/// `--retired-exit 10 11` was a way to give several.
void take_more_codes(run_words& words) {
  auto is_code = [](const std::string& text) {
    return text.size() <= 3 && internal::parse_number<std::uint8_t>(text);
  };
  if (words.settings.retired_codes.empty()
      || !std::all_of(words.stray.begin(), words.stray.end(), is_code))
    return;
  for (auto& text : std::exchange(words.stray, {}))
    words.settings.retired_codes.push_back(std::stoi(text));
}

/// Empty if there is a work ID, and a command after "--".
std::string explain_usage(const globals& flags, const run_words& words) {
  auto& work = words.settings.work_id;
  auto error = words.settings.is_lock ? explain_flock_option(flags) : "";
  if (error.empty() && work.empty())
    error = explain_taken_work(words);
  if (!error.empty())
    return error;
  if (words.settings.is_lock && words.no_wait && !words.stray.empty()
      && internal::parse_number<unsigned>(work))
    return fmt::format("-n means not to wait; for a semaphore write: leasehold "
                       "lock --places {} {} -- COMMAND...",
                       work, shell_word(words.stray.front()));
  if (!words.stray.empty() && !flags.command.empty())
    return fmt::format("{0} takes one name, but {2} follows {1}; if that "
                       "begins the command, put "
                       "-- before it; to hold both, nest them in sorted order: "
                       "leasehold {0} {3} "
                       "-- leasehold lock -s URL {4} -- COMMAND...",
                       words.verb, internal::printable(work),
                       internal::printable(words.stray.front()),
                       shell_word(std::min(work, words.stray.front())),
                       shell_word(std::max(work, words.stray.front())));
  if (!words.stray.empty())
    return fmt::format("put the command after --: leasehold {} {} -- {}",
                       words.verb, work, fmt::join(words.stray, " "));
  if (work.empty())
    return fmt::format("missing {1}; usage: leasehold {0} {1} -- COMMAND...",
                       words.verb, words.settings.is_lock ? "NAME" : "WORK");
  if (flags.command.empty())
    return fmt::format("missing command; usage: leasehold {} {} -- COMMAND...",
                       words.verb, work);
  return {};
}

void check_words(const globals& flags, const run_words& words) {
  if (auto error = explain_usage(flags, words); !error.empty())
    fail(exit_code::usage, error);
  require_unit(words.settings.work_id);
  require_text("--holder", words.settings.holder);
  require_text("--contact", words.settings.contact);
  if (signal_of(words.stop_signal) == 0)
    fail(exit_code::usage,
         fmt::format(
           "--stop-signal {}: expected a signal such as TERM, INT or USR1",
           words.stop_signal));
}

std::vector<std::string> argv_of(const globals& flags, bool shell) {
  if (!shell)
    return flags.command;
  return {"/bin/sh", "-c", fmt::format("{}", fmt::join(flags.command, " "))};
}

std::int64_t read_due(const std::string& text) {
  auto got = internal::parse_past_due(text, system_store_clock()());
  if (auto* why = std::get_if<std::string>(&got))
    fail(exit_code::usage, "--due " + *why);
  return std::get<std::int64_t>(got);
}

/// Fails if an option is invalid.
run_settings check(const globals& flags, const run_words& words) {
  check_words(flags, words);
  auto result = words.settings;
  result.argv = argv_of(flags, words.shell);
  // flock runs it too.
  if (result.is_lock && process::is_bare_script(result.argv.front()))
    result.argv.insert(result.argv.begin(),
                       {"/bin/sh", "-c", R"(exec "$0" "$@")"});
  if (result.holder.empty())
    result.holder = default_holder();
  duration_reader reader;
  result.ttl = reader.read("--ttl", words.ttl, shortest_ttl);
  result.renew = result.ttl / 2;
  if (!words.renew.empty())
    result.renew
      = reader.read("--renew", words.renew, 10ms, result.ttl * 9 / 10);
  if (!words.margin.empty())
    result.margin = reader.read("--margin", words.margin, 0ms, result.ttl / 4);
  result.grace = reader.read("--grace", words.grace, 0ms);
  if (!words.time_limit.empty())
    result.time_limit = reader.read("--time-limit", words.time_limit, 1ms);
  if (!words.late_after.empty())
    result.late_after = reader.read("--late-after", words.late_after, 1s);
  if (result.is_election || result.is_lock)
    result.wait.reset();
  if (!words.due.empty())
    result.due_us = read_due(words.due);
  result.is_date = internal::parse_date(words.due) != 0;
  if (!words.at_most_every.empty())
    result.at_most_every
      = reader.read("--at-most-every", words.at_most_every, 1ms);
  if (!words.at_most_every.empty() || !words.due.empty()) {
    // The present holder may fail. A pause, though, would pile up cron jobs.
    result.wait.reset();
    result.waits_for_resume = words.wait_option->count() > 0;
  }
  if (words.wait_option->count() > 0) {
    result.wait.reset();
    if (!words.wait.empty())
      result.wait = reader.read(
        "--wait", result.is_lock ? with_seconds(words.wait) : words.wait, 0ms);
  }
  if (words.no_wait)
    result.wait = 0ms;
  if (!reader.good())
    throw command_failed{exit_code::usage};
  result.stop_signal = signal_of(words.stop_signal);
  result.quiet = flags.quiet;
  result.store_flags = store_flags(flags);
  return result;
}

// A store that is silent must leave time for another attempt.
duration timeout_for(const run_settings& settings) {
  return std::clamp<duration>((settings.ttl - settings.renew) / 2,
                              min_store_timeout, max_store_timeout);
}

/// The store, with its timeout in `settings`, and what is to be done about its
/// table.
backend::store_source open_for(const globals& flags, run_settings& settings,
                               std::optional<config::schema_policy>& policy) {
  settings.store_timeout = timeout_of(flags, timeout_for(settings));
  if (flags.config.empty()) {
    auto mine = flags;
    mine.timeout = internal::format_duration(settings.store_timeout);
    return choose_store(mine);
  }
  auto loaded
    = config::load_store(flags.config, from_environment, !flags.store.empty());
  auto file = require_valid(flags, std::move(loaded)).value;
  policy = file.store.schema;
  auto is_overruled = use_given_store(flags, file);
  file.store.timeout = settings.store_timeout;
  auto source = open_store(file);
  if (is_overruled && !flags.quiet)
    print_diagnostic(explain_given_store(flags, source.display()));
  return source;
}

/// A SQLite table is created on first use, like flock's file. On a shared
/// server, tables are created only on request.
backend::failure prepare(const backend::store_source& source,
                         std::optional<config::schema_policy> policy) {
  if (policy == config::schema_policy::off || source.kind() == "memory")
    return {};
  auto found = source.prepare_schema(backend::schema_policy::check);
  auto may_apply = policy ? policy == config::schema_policy::apply
                          : source.kind() == "sqlite";
  if (found.also == ec::schema_outdated && may_apply)
    return source.prepare_schema(backend::schema_policy::apply);
  return found.also == ec::schema_missing && may_apply ? source.apply_schema()
                                                       : found;
}

/// Calls `prepare`. Waits out an outage; that time counts against `--wait`.
backend::failure prepare_in_time(const backend::store_source& source,
                                 std::optional<config::schema_policy> policy,
                                 run_settings& settings, bool has_wait_option) {
  using std::chrono::steady_clock;
  auto begin = steady_clock::now();
  auto limit = settings.wait.value_or(internal::max_duration);
  auto allowance
    = has_wait_option ? limit : restart_allowance(source, settings.ttl);
  auto ready = prepare_within(limit, allowance, settings.quiet,
                              [&] { return prepare(source, policy); });
  settings.waited
    = std::chrono::duration_cast<duration>(steady_clock::now() - begin);
  return ready;
}

/// Keeps the options of `cmd` that were given, for the lines in messages.
void note_given_flags(const CLI::App& cmd, run_settings& to) {
  for (const auto* option : cmd.get_options()) {
    auto name = option->get_name();
    if (!name.starts_with("--")
        || internal::is_one_of(name, {"--afresh", "--no-afresh", "--discard",
                                      "--shell", "--holder"}))
      continue;
    auto& text
      = internal::is_one_of(name, {"--due", "--again", "--at-most-every"})
          ? to.time_flags
          : to.other_flags;
    for (const auto& value : option->results()) {
      text += ' ' + name;
      // A shell command may hold a secret.
      if (internal::is_one_of(name, {"--on-lost", "--stop-command"}))
        text += " <COMMAND>";
      else if (option->get_expected_max() != 0 && !value.empty())
        text += ' ' + shell_word(value);
    }
  }
}

int run_words_of(const globals& flags, const run_words& words) {
  auto passed = process::take_inherited();
  auto settings = check(flags, words);
  if (auto limit = internal::parse_duration(flags.timeout);
      words.verb == "run" && limit >= (isatty(STDERR_FILENO) != 0 ? 0min : 1min)
      && words.time_limit.empty() && !flags.quiet
      && !is_exported("LEASEHOLD_TIMEOUT", flags.timeout))
    print_diagnostic(
      fmt::format("--timeout is for calls to the store; to limit the "
                  "command, use --time-limit {}",
                  flags.timeout));
  std::optional<config::schema_policy> policy;
  auto source = internal::passing_login_on(open_for(flags, settings, policy));
  if (source.kind() == "memory" && !flags.quiet)
    print_diagnostic(
      "a memory: store is private to this process and does not keep "
      "others from running the same work");
  if (settings.places != 0)
    require_leases(source, "--places");
  if (settings.is_shared)
    require_leases(source, "--shared");
  auto is_timed = settings.at_most_every > 0ms || settings.due_us != 0;
  const auto* timing = settings.due_us != 0 ? "--due" : "--at-most-every";
  if (is_timed || !settings.contact.empty())
    require_leases(source, is_timed ? timing : "--contact");
  // While an unused session exists, the check leaves a SQLite file open for the
  // one that takes the lease.
  auto unused = source.single_writer() ? source.open() : nullptr;
  auto ready = prepare_in_time(source, policy, settings,
                               words.wait_option->count() > 0 || is_timed);
  require_ok(source, ready);
  if (is_timed)
    require_new_table(source, ready, timing);
  // Cron would mail a warning about something that this run does not need.
  if (ready.also == ec::schema_outdated
      && (!settings.contact.empty() || flags.verbose > 0))
    print_diagnostic(source, ready.detail);
  logger log{flags.verbose > 1   ? log_level::debug
             : flags.verbose > 0 ? log_level::info
                                 : log_level::warning,
             flags.log_format == "json" ? log_format::json : log_format::text};
  return run_command(settings, source, log, std::move(passed));
}

/// The options that `run`, `lead` and `lock` have in common. The result lives
/// as long as `cmd`.
run_words& add_shared_options(CLI::App& cmd, globals& flags, chosen& run,
                              const char* name, const char* description) {
  auto words = std::make_shared<run_words>();
  words->verb = cmd.get_name();
  cmd.add_option(name, words->settings.work_id, description);
  cmd.add_option("command", words->stray,
                 "After --: the command and its arguments, passed unchanged");
  cmd.add_flag("--shell", words->shell,
               "Join the command's words with spaces and run them with sh -c");
  cmd
    .add_option("--ttl", words->ttl, "How long the lease lasts without renewal")
    ->capture_default_str();
  cmd
    .add_option("--holder", words->settings.holder,
                "Holder ID of this process (default: host:pid:random)")
    ->envname("LEASEHOLD_HOLDER");
  cmd.add_option("--contact", words->settings.contact,
                 "Address to publish with the lease, for `leasehold where`");
  cmd.callback([&cmd, &flags, &run, words] {
    note_given_flags(cmd, words->settings);
    take_more_codes(*words);
    run = [&flags, words] { return run_words_of(flags, *words); };
  });
  return *words;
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
      "--places", words.settings.places,
      "Let this many commands run under the name at once; each holds a lease "
      "NAME#1, NAME#2 and so on, and those that wait are served in order. "
      "A plain lock or run of the same name is separate, and runs beside them")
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
              leads ? "Do not stand by" : "Do not wait (default)")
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
  leasehold run nightly -- ./export.sh --full
  leasehold run nightly --ttl 1m --wait 5m -- ./export.sh --full
  leasehold run nightly --at-most-every 20h -- ./export.sh --full
  leasehold run nightly --afresh --due $(date -I) -- ./export.sh --full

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
  auto& words = add_shared_options(cmd, flags, run, "work", "The work ID");
  cmd.add_option(
    "--at-most-every", words.at_most_every,
    "Exit with 0 instead of running if the last success, on any machine, began "
    "less than this long ago; waits for a present holder, who may yet fail");
  auto& afresh = words.settings.afresh;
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
  cmd.add_flag("--discard", words.settings.discards,
               "Delete a checkpoint for which the run would be refused");
  cmd.add_option(
    "--due", words.due,
    "The date or time that the run is for. Exit with 0 instead of running if "
    "it has succeeded; waits for a present holder");
  cmd
    .add_flag("--again", words.settings.runs_again,
              "Run even if the time in --due has succeeded")
    ->needs("--due");
  cmd.add_option("--late-after", words.late_after,
                 "Show the work as late if no success follows within this time "
                 "(default: twice --at-most-every)");
  cmd.add_option("--time-limit", words.time_limit,
                 "Stop the command after this long, and exit with 124");
  auto* places = add_places(cmd, words);
  add_process_options(cmd, words);
  for (const auto* name :
       {"--at-most-every", "--due", "--retired-exit", "--state-out"})
    places->excludes(name);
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

Waiters of a plain lock keep no order; with --places 1 they do. A plain lock
and a semaphore (--places) of one name are separate, and do not exclude each
other. The records of places stay.)");
  auto& words
    = add_shared_options(cmd, flags, run, "name", "The name of the lock");
  words.settings.is_lock = true;
  words.wait_option = cmd.add_option("-w,--wait", words.wait,
                                     "Wait at most this long (10, 500ms, 2m)");
  cmd.add_flag("-n,--nonblock,--nonblocking,--nb", words.no_wait,
               "Do not wait, even with -w");
  auto* alone = cmd.add_flag("-x,-e,--exclusive")
                  ->description("Hold the lock alone, which is the default");
  auto* places = add_places(cmd, words);
  cmd
    .add_flag("--shared", words.settings.is_shared,
              "Hold the lock beside other readers, but beside no other holder")
    ->excludes(alone)
    ->excludes(places)
    ->excludes("--contact");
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
    = add_shared_options(cmd, flags, run, "name", "The name of the election");
  words.settings.is_election = true;
  add_process_options(cmd, words);
  cmd.add_flag("--once", words.settings.once, "Exit after one term as leader");
  add_lease_options(cmd, words);
}

} // namespace leasehold::app

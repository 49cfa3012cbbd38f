// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/config/load_part.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/globals.hpp"
#include "leasehold/run/run_program.hpp"
#include "leasehold/run/wait_display.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/config_file.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/worker/holder.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <netdb.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

// Below, there is no time to end a process.
constexpr duration shortest_ttl = 500ms;
constexpr duration max_store_timeout = 5s;
constexpr duration min_store_timeout = 100ms;

/// What was written on the command line, before it is checked.
struct run_words {
  /// The command of ours: run, lead or lock.
  std::string_view verb;
  std::string work_id;
  /// What should stand behind "--".
  std::vector<std::string> stray;
  std::string holder;
  std::string ttl = "30s";
  std::string renew;
  std::string margin;
  std::string wait;
  CLI::Option* wait_option = nullptr;
  bool no_wait = false;
  int held_exit = exit_code::not_acquired;
  std::string grace = "10s";
  std::string stop_signal = "TERM";
  std::vector<int> retired_codes;
  std::string state_in;
  std::string state_out;
  std::string on_lost;
  std::string stop_command;
  std::string report;
  bool shell = false;
  bool once = false;
};

/// Reads durations, and remembers whether one of them was no good, which it
/// has said.
class duration_reader {
public:
  duration read(std::string_view flag, const std::string& text, duration least,
                duration most = max_duration) {
    auto got = parse_duration(text);
    if (got && *got >= least && *got <= most)
      return *got;
    good_ = false;
    complain(fmt::format(
      "{} {}: expected {}{}", flag, text.empty() ? "\"\"" : text, duration_hint,
      got ? fmt::format(", from {} to {}", format_duration(least),
                        format_duration(most))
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
int signal_of(std::string text) {
  std::transform(text.begin(), text.end(), text.begin(), [](unsigned char c) {
    return static_cast<char>(std::toupper(c));
  });
  if (text.starts_with("SIG"))
    text.erase(0, 3);
  for (auto number = 1; number < SIGRTMIN; ++number)
    if (auto* name = sigabbrev_np(number);
        name != nullptr && (text == name || text == std::to_string(number)))
      return number;
  return 0;
}

/// `lock` takes a number without a unit for seconds, as flock does.
std::string with_unit(const run_words& words) {
  auto is_number
    = words.wait.find_first_not_of("0123456789.") == std::string::npos;
  return words.wait + (words.verb == "lock" && is_number ? "s" : "");
}

/// What to say of an option that took the work ID for its duration; empty if
/// none did.
std::string explain_taken_work(const run_words& words) {
  const std::pair<std::string_view, const std::string&> all[]
    = {{"--wait", words.wait},
       {"--ttl", words.ttl},
       {"--grace", words.grace},
       {"--renew", words.renew},
       {"--margin", words.margin}};
  for (auto& [flag, value] : all)
    if (!value.empty()
        && std::isdigit(static_cast<unsigned char>(value[0])) == 0)
      return fmt::format("{} took {} as its duration; write: leasehold {} {} "
                         "{} 1m -- COMMAND...",
                         flag, printable(value), words.verb, shell_word(value),
                         flag);
  return {};
}

/// What to say to somebody who means flock's -c COMMAND, --timeout, or -s for a
/// shared lock; empty if nobody does.
std::string explain_flock_option(const globals& flags) {
  auto& timeout = flags.timeout;
  if (!timeout.empty()
      && timeout.find_first_not_of("0123456789.") == std::string::npos)
    return fmt::format("--timeout {}: that is how long the store may take to "
                       "answer, as in {}s; to wait for the lock write -w {}",
                       timeout, timeout, timeout);
  if (is_file_given(flags) && access(flags.config.c_str(), F_OK) != 0)
    return fmt::format("-c {}: there is no such configuration file; a command "
                       "stands behind --: leasehold lock NAME -- sh -c {}",
                       printable(flags.config), shell_word(flags.config));
  if (giver_of_store(flags) == "--store"
      && flags.store.find(':') == std::string::npos)
    return fmt::format("-s {}: that is no URL of a store; there are no shared "
                       "locks, as flock -s makes them",
                       printable(flags.store));
  return {};
}

/// `--retired-exit 10 11` was a way to give several.
void take_more_codes(run_words& words) {
  auto is_code = [](const std::string& text) {
    return !text.empty() && text.size() <= 3
           && text.find_first_not_of("0123456789") == std::string::npos
           && std::stoi(text) <= 255;
  };
  if (words.retired_codes.empty()
      || !std::all_of(words.stray.begin(), words.stray.end(), is_code))
    return;
  for (auto& text : std::exchange(words.stray, {}))
    words.retired_codes.push_back(std::stoi(text));
}

bool check_words(const globals& flags, const run_words& words) {
  auto verb = words.verb;
  auto mistake = verb == "lock" ? explain_flock_option(flags) : "";
  if (mistake.empty() && words.work_id.empty())
    mistake = explain_taken_work(words);
  if (!mistake.empty()) {
    complain(mistake);
    return false;
  }
  if (!words.stray.empty()) {
    complain(fmt::format("the command stands behind --: leasehold {} {} -- {}",
                         verb, words.work_id, fmt::join(words.stray, " ")));
    return false;
  }
  if (words.work_id.empty() || flags.command.empty()) {
    complain(fmt::format("{} what? Write: leasehold {} {} -- COMMAND...", verb,
                         verb,
                         !words.work_id.empty() ? words.work_id
                         : verb == "lock"       ? "NAME"
                                                : "WORK"));
    return false;
  }
  if (!is_work_id(words.work_id))
    return false;
  if (auto problem = identifier_problem(words.holder);
      !words.holder.empty() && !problem.empty()) {
    complain(fmt::format("--holder {} {}", printable(words.holder), problem));
    return false;
  }
  if (signal_of(words.stop_signal) == 0) {
    complain(fmt::format("--stop-signal {}: expected a signal such as TERM, "
                         "INT or USR1",
                         words.stop_signal));
    return false;
  }
  return true;
}

std::vector<std::string> argv_of(const globals& flags, bool shell) {
  if (!shell)
    return flags.command;
  return {"/bin/sh", "-c", fmt::format("{}", fmt::join(flags.command, " "))};
}

/// Nothing if something is wrong, which has been said.
std::optional<run_settings> check(const globals& flags, const run_words& words,
                                  bool is_election) {
  if (!check_words(flags, words))
    return std::nullopt;
  run_settings result;
  result.work_id = words.work_id;
  result.argv = argv_of(flags, words.shell);
  result.holder = words.holder.empty() ? default_holder() : words.holder;
  result.is_election = is_election;
  result.once = words.once;
  duration_reader reader;
  result.ttl = reader.read("--ttl", words.ttl, shortest_ttl);
  result.renew = result.ttl / 2;
  if (!words.renew.empty())
    result.renew
      = reader.read("--renew", words.renew, 10ms, result.ttl * 9 / 10);
  if (!words.margin.empty())
    result.margin = reader.read("--margin", words.margin, 0ms, result.ttl / 4);
  result.grace = reader.read("--grace", words.grace, 0ms);
  result.is_lock = words.verb == "lock";
  if (is_election || result.is_lock)
    result.wait.reset();
  if (words.no_wait)
    result.wait = 0ms;
  if (words.wait_option->count() > 0) {
    result.wait.reset();
    if (!words.wait.empty())
      result.wait = reader.read("--wait", with_unit(words), 0ms);
  }
  if (!reader.good())
    return std::nullopt;
  result.held_exit = words.held_exit;
  result.stop_signal = signal_of(words.stop_signal);
  result.retired_codes = words.retired_codes;
  result.state_in = words.state_in;
  result.state_out = words.state_out;
  result.on_lost = words.on_lost;
  result.stop_command = words.stop_command;
  result.report = words.report;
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
store_choice open_for(const globals& flags, run_settings& settings,
                      std::optional<config::schema_policy>& policy) {
  auto timeout = timeout_of(flags, timeout_for(settings));
  if (!timeout)
    return {std::nullopt, exit_code::usage};
  settings.store_timeout = *timeout;
  if (flags.config.empty()) {
    auto mine = flags;
    mine.timeout = format_duration(*timeout);
    return choose_store(mine);
  }
  auto loaded
    = config::load_store(flags.config, from_environment, !flags.store.empty());
  if (!report_problems(loaded, flags.config))
    return {std::nullopt, exit_code::bad_config};
  auto& file = loaded.value;
  policy = file.store.schema;
  auto is_overruled = use_given_store(flags, file);
  file.store.timeout = settings.store_timeout;
  auto choice = open_store(file);
  if (is_overruled && choice.source && !flags.quiet)
    complain(explain_given_store(flags, choice.source->display()));
  return choice;
}

/// A file of one's own gets its table when it is first used, as flock makes its
/// file; on a server that others share only who was asked to touches tables.
backend::failure prepare(const backend::store_source& source,
                         std::optional<config::schema_policy> policy) {
  if (policy == config::schema_policy::off || source.kind() == "memory")
    return {};
  auto found = source.prepare_schema(backend::schema_policy::check);
  auto may_apply = policy ? policy == config::schema_policy::apply
                          : source.kind() == "sqlite";
  return found.also == ec::schema_missing && may_apply ? source.apply_schema()
                                                       : found;
}

/// What no server that comes back will mend.
bool is_wrong_address(const std::string& detail) {
  return detail.find(gai_strerror(EAI_NONAME)) != std::string::npos
         || detail.find("Unknown server host") != std::string::npos;
}

/// As `prepare`; who was told to wait does so for a store that does not answer,
/// too, and has less time left then.
backend::failure prepare_in_time(const backend::store_source& source,
                                 std::optional<config::schema_policy> policy,
                                 run_settings& settings) {
  using std::chrono::steady_clock;
  auto begin = steady_clock::now();
  auto limit = settings.wait.value_or(max_duration);
  for (auto is_told = settings.quiet;; is_told = true) {
    auto ready = prepare(source, policy);
    settings.waited
      = std::chrono::duration_cast<duration>(steady_clock::now() - begin);
    auto left = limit - settings.waited;
    if (!is_outage(ready.code) || left <= 0ms || is_wrong_address(ready.detail))
      return ready;
    if (!is_told)
      complain("waiting: " + explain_outage(ready.detail));
    std::this_thread::sleep_for(std::min<duration>(left, 1s));
  }
}

int run_words_of(const globals& flags, const run_words& words,
                 bool is_election) {
  auto passed = process::take_inherited();
  auto settings = check(flags, words, is_election);
  if (!settings)
    return exit_code::usage;
  std::optional<config::schema_policy> policy;
  auto choice = open_for(flags, *settings, policy);
  if (!choice.source)
    return choice.exit_code;
  auto& source = *choice.source;
  if (source.kind() == "memory" && !flags.quiet)
    complain("memory: is seen by this process only; nobody else is kept from "
             "the work");
  auto is_told_to_wait = words.wait_option->count() > 0;
  if (auto ready = is_told_to_wait ? prepare_in_time(source, policy, *settings)
                                   : prepare(source, policy);
      !ready.ok())
    return report(source, ready.code, ready.also, ready.detail);
  logger log{flags.verbose > 1   ? log_level::debug
             : flags.verbose > 0 ? log_level::info
                                 : log_level::warning,
             flags.log_format == "json" ? log_format::json : log_format::text};
  return run_command(*settings, source, log, std::move(passed));
}

void add_when(CLI::App& cmd, run_words& words, bool is_election) {
  cmd.add_option("--ttl", words.ttl, "How long a crash may go unnoticed")
    ->group("Lease")
    ->capture_default_str();
  words.wait_option
    = cmd
        .add_option("--wait", words.wait,
                    is_election
                      ? "Give up if somebody else leads for so long"
                      : "Wait if somebody else has it, or the store does not "
                        "answer, for so long; without a duration, for ever "
                        "(behind the work ID)")
        ->group("Lease")
        ->expected(0, 1);
  cmd
    .add_flag("--no-wait", words.no_wait,
              is_election ? "Do not stand by" : "Do not wait; the default")
    ->group("Lease")
    ->excludes(words.wait_option);
  cmd
    .add_option("--held-exit", words.held_exit,
                "Exit code if somebody else has it")
    ->group("Lease")
    ->check(CLI::Range(0, 255))
    ->capture_default_str();
  cmd
    .add_option("--holder", words.holder,
                "Who we are in the store (default: host:pid:random)")
    ->group("Lease")
    ->envname("LEASEHOLD_HOLDER");
  cmd.add_option("--renew", words.renew, "Pause between renewals (ttl / 2)")
    ->group("Lease");
  cmd
    .add_option("--margin", words.margin,
                "Taken off the time in which it is believed to be held, for "
                "clocks that differ (ttl / 100 + 10ms)")
    ->group("Lease");
}

void add_what(CLI::App& cmd, run_words& words) {
  cmd.add_flag("--shell", words.shell,
               "Give the command to sh -c, its words joined by blanks");
  cmd
    .add_option("--grace", words.grace,
                "From the stop signal to KILL when the lease is lost, and for "
                "what the command leaves behind when it ends; ends with the "
                "lease in any case")
    ->capture_default_str();
  cmd
    .add_option("--stop-signal", words.stop_signal,
                "What the command gets first when the lease is lost")
    ->capture_default_str();
  cmd
    .add_option("--retired-exit", words.retired_codes,
                "The command exits with this: done for good, and not run again "
                "under this option; may be repeated, or a list as in 10,11")
    ->check(CLI::Range(0, 255))
    ->delimiter(',')
    ->allow_extra_args(false);
  cmd.add_option("--state-in", words.state_in,
                 "Write the last checkpoint into this file first; empty if "
                 "there is none");
  cmd.add_option(
    "--state-out", words.state_out,
    "Store this file when the command has exited; what is stored stays if the "
    "command has not written it, or it is empty");
  cmd.add_option("--stop-command", words.stop_command,
                 "Give this to sh -c when the command was stopped: for work "
                 "elsewhere, as in \"docker rm -f NAME\"; exits with 0 when "
                 "nothing of that is left");
  cmd.add_option("--on-lost", words.on_lost,
                 "Give this to sh -c when the lease is lost; killed after 10s");
  cmd.add_option("--report", words.report,
                 "Append a JSON line with the true cause of the end to this "
                 "file");
}

std::shared_ptr<run_words> add_words(CLI::App& cmd, bool is_election) {
  cmd.group("Work");
  auto words = std::make_shared<run_words>();
  words->verb = is_election ? "lead" : "run";
  cmd.add_option(is_election ? "name" : "work", words->work_id,
                 is_election ? "The name of the election" : "The work ID");
  cmd.add_option("command", words->stray,
                 "Behind --: the command and its arguments, as they are");
  add_what(cmd, *words);
  add_when(cmd, *words, is_election);
  return words;
}

} // namespace

void add_run(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("run", "Run one command under a lease");
  cmd->footer(
    "Examples:\n  leasehold run nightly -- ./export.sh --full\n  leasehold "
    "run nightly --ttl 1m --wait 5m -- ./export.sh --full\n\nExits with the "
    "command's own code, or 128 + signal; 75 if somebody else has the\nlease, "
    "79 if it was lost (the message says whether the command was stopped), "
    "126 or 127\nif the command could not be run, 69 if the store did not "
    "answer, also if only the release\nfailed. Signals are passed on to the "
    "command and all that it started; a second TERM or\nINT to leasehold, a "
    "second later or more, kills them. On a terminal Ctrl-C goes to the "
    "command alone, however\noften: if it ignores that, press Ctrl-\\, or "
    "send TERM to leasehold twice.\n\nA SQLite file, and the table in it, is "
    "made when it is not there; on a server run\nleasehold schema apply once. "
    "With --config, the file's store.schema says.");
  auto words = add_words(*cmd, false);
  cmd->callback([&flags, &run, words] {
    take_more_codes(*words);
    run = [&flags, words] { return run_words_of(flags, *words, false); };
  });
}

void add_lock(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("lock", "Run one command under a plain lock");
  cmd->group("Work");
  cmd->footer(
    "Examples:\n"
    "  leasehold lock nightly -- ./export.sh --full\n"
    "  leasehold lock -n nightly -- ./export.sh --full\n"
    "  leasehold lock -w 10 -E 1 nightly -- ./export.sh --full\n\n"
    "The short form of run for scripts that know flock, with its -w, -n and "
    "-E: waits for the\nlock, which holds on all machines that share the "
    "store. All else is as in run, exit codes\ntoo. The lock of a name and "
    "its lease are one thing: what is known of work with that name\nstays as "
    "it is, and if nothing is, no record is left behind.");
  auto words = std::make_shared<run_words>();
  words->verb = "lock";
  cmd->add_option("name", words->work_id, "The name of the lock");
  cmd->add_option("command", words->stray,
                  "Behind --: the command and its arguments, as they are");
  words->wait_option
    = cmd->add_option("-w,--wait", words->wait,
                      "Wait for so long (10, 500ms, 2m) and not for ever");
  cmd->add_flag("-n,--nonblock", words->no_wait, "Do not wait")
    ->excludes(words->wait_option);
  cmd
    ->add_option("-E,--conflict-exit-code", words->held_exit,
                 "Exit code if somebody else has it")
    ->check(CLI::Range(0, 255))
    ->capture_default_str();
  cmd->add_option("--ttl", words->ttl, "How long a crash may go unnoticed")
    ->capture_default_str();
  cmd->add_flag("--shell", words->shell,
                "Give the command to sh -c, its words joined by blanks");
  cmd->callback([&flags, &run, words] {
    run = [&flags, words] { return run_words_of(flags, *words, false); };
  });
}

void add_lead(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd
    = app.add_subcommand("lead", "Stand by, and run a command while leading");
  cmd->footer(
    "Examples:\n"
    "  leasehold lead scheduler -- ./scheduler\n"
    "  leasehold lead scheduler --once --ttl 10s -- ./scheduler\n\n"
    "Stands by again when the command has ended or the lease was lost, until "
    "it is\nstopped (TERM, INT), which exits 0; with --once it exits as run "
    "does.\n\n"
    "On a terminal Ctrl-C goes to the command. If that dies of it, or exits "
    "with 130, lead ends,\ntoo. After any other exit code lead starts it again "
    "a second later; Ctrl-C in that second\nends lead.");
  auto words = add_words(*cmd, true);
  cmd->add_flag("--once", words->once, "End after the first time of leading");
  cmd->callback([&flags, &run, words] {
    take_more_codes(*words);
    run = [&flags, words] { return run_words_of(flags, *words, true); };
  });
}

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/run_words.hpp"

#include "leasehold/child_worker/holder.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/process/start_failure.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/quantity.hpp"

#include <CLI/CLI.hpp>
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

// Anything shorter leaves no time to stop a process.
constexpr duration shortest_ttl = 500ms;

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
      return formatted("{} took {} as its duration; write: leasehold {} {} "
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
    return formatted("--timeout {}: this is the store timeout and needs a "
                     "unit, as in {}s; to wait for the lock write -w {}",
                     timeout, timeout, timeout);
  if (is_file_given(flags) && access(flags.config.c_str(), F_OK) != 0)
    return formatted("-c {}: no such configuration file; put the command "
                     "after --: leasehold lock NAME -- \"$SHELL\" -c {}",
                     internal::printable(flags.config),
                     shell_word(flags.config));
  if (store_origin(flags) == "--store"
      && flags.store.find(':') == std::string::npos)
    return formatted(
      "-s {}: not a store URL; for a shared lock write --shared instead of -s",
      internal::printable(flags.store));
  return {};
}

/// Empty if there is a work ID, and a command after "--".
std::string explain_usage(const globals& flags, const run_words& words) {
  auto& work = words.settings.work_id;
  auto error = words.settings.is_lock() ? explain_flock_option(flags) : "";
  if (error.empty() && work.empty())
    error = explain_taken_work(words);
  if (!error.empty())
    return error;
  if (words.settings.is_lock() && words.no_wait && !words.stray.empty()
      && internal::parse_number<unsigned>(work))
    return formatted("-n means not to wait; for a semaphore write: leasehold "
                     "lock --places {} {} -- COMMAND...",
                     work, shell_word(words.stray.front()));
  if (!words.stray.empty() && !flags.command.empty())
    return formatted("{0} takes one name, but {2} follows {1}; if that "
                     "begins the command, put "
                     "-- before it; to hold both, nest them in sorted order: "
                     "leasehold {0} {3} "
                     "-- leasehold lock -s URL {4} -- COMMAND...",
                     words.verb, internal::printable(work),
                     internal::printable(words.stray.front()),
                     shell_word(std::min(work, words.stray.front())),
                     shell_word(std::max(work, words.stray.front())));
  if (!words.stray.empty())
    return formatted("put the command after --: leasehold {} {} -- {}",
                     words.verb, work, internal::join(words.stray, " "));
  if (work.empty())
    return formatted("missing {1}; usage: leasehold {0} {1} -- COMMAND...",
                     words.verb, words.verb == "run" ? "WORK" : "NAME");
  if (flags.command.empty())
    return formatted("missing command; usage: leasehold {} {} -- COMMAND...",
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
    fail(
      exit_code::usage,
      formatted("--stop-signal {}: expected a signal such as TERM, INT or USR1",
                words.stop_signal));
}

std::vector<std::string> argv_of(const globals& flags, bool shell) {
  if (!shell)
    return flags.command;
  return {"/bin/sh", "-c", internal::join(flags.command, " ")};
}

/// Adds the options that CLI11 has left as text.
internal::run_request request_of(const run_words& words) {
  auto request = words.settings.request;
  if (!words.time_limit.empty())
    request.time_limit = duration_flag("--time-limit", words.time_limit, 1ms);
  if (!words.late_after.empty())
    request.late_after = duration_flag("--late-after", words.late_after, 1s);
  if (words.missed == "all")
    request.missed = fleet::missed_mode::all;
  if (!words.due.empty())
    request.due = words.due;
  if (!words.at_most_every.empty())
    request.at_most_every
      = duration_flag("--at-most-every", words.at_most_every, 1ms);
  if (words.settings.is_election || request.lock || words.has_wait_option())
    request.wait = true;
  if (words.has_wait_option() && !words.wait.empty()) {
    request.timeout = duration_flag(
      "--wait", request.lock ? with_seconds(words.wait) : words.wait, 0ms);
    request.wait = request.timeout > 0ms;
  }
  if (words.no_wait) {
    request.wait = false;
    request.timeout = 0ms;
  }
  return request;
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
      = internal::is_one_of(name, {"--due", "--again", "--at-most-every",
                                   "--every", "--missed", "--once"})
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

} // namespace

bool run_words::has_wait_option() const {
  return wait_option != nullptr && wait_option->count() > 0;
}

run_settings check(const globals& flags, const run_words& words) {
  check_words(flags, words);
  auto result = words.settings;
  result.argv = argv_of(flags, words.shell);
  // flock runs it too.
  if (result.is_lock() && process::is_bare_script(result.argv.front()))
    result.argv.insert(result.argv.begin(),
                       {"/bin/sh", "-c", R"(exec "$0" "$@")"});
  if (result.holder.empty())
    result.holder = default_holder();
  result.ttl = duration_flag("--ttl", words.ttl, shortest_ttl);
  result.renew = result.ttl / 2;
  if (!words.renew.empty())
    result.renew
      = duration_flag("--renew", words.renew, 10ms, result.ttl * 9 / 10);
  if (!words.margin.empty())
    result.margin
      = duration_flag("--margin", words.margin, 0ms, result.ttl / 4);
  result.grace = duration_flag("--grace", words.grace, 0ms);
  result.request = request_of(words);
  auto spec = internal::resolve(result.request,
                                internal::to_time(system_store_clock()()));
  if (!spec)
    fail(exit_code::usage, spec.error().detail);
  result.spec = std::move(*spec);
  result.stop_signal = signal_of(words.stop_signal);
  result.quiet = flags.quiet;
  result.store_flags = store_flags(flags);
  return result;
}

run_words&
add_shared_options(CLI::App& cmd, globals& flags, chosen& run,
                   std::function<int(const globals&, const run_words&)> action,
                   const char* name, const char* description) {
  auto words = std::make_shared<run_words>();
  words->verb = cmd.get_name();
  cmd.add_option(name, words->settings.work_id, description);
  cmd.add_option("command", words->stray,
                 "After --: the command and its arguments, passed unchanged");
  cmd
    .add_option("--ttl", words->ttl, "How long the lease lasts without renewal")
    ->capture_default_str();
  cmd
    .add_option("--holder", words->settings.holder,
                "Holder ID of this process (default: host:pid:random)")
    ->envname("LEASEHOLD_HOLDER");
  cmd.callback([&cmd, &flags, &run, words, action = std::move(action)] {
    note_given_flags(cmd, words->settings);
    run = [&flags, words, action] { return action(flags, *words); };
  });
  return *words;
}

void add_period_options(CLI::App& cmd, run_words& words) {
  cmd
    .add_option(
      "--every", words.settings.request.every,
      "Succeed once in each period: hour, day (the date on this machine), or a "
      "cron expression with its zone, such as \"CRON_TZ=UTC 0 2 * * mon\". "
      "Starts anew in each period, and is late if it misses one")
    ->type_name("PERIOD");
  cmd
    .add_option("--missed", words.missed,
                "With --every: whether one run makes up for the periods that "
                "were missed, or all of them run, oldest first")
    ->check(CLI::IsMember({"once", "all"}))
    ->needs("--every")
    ->capture_default_str();
  cmd.add_flag("--once", words.settings.request.once,
               "Succeed one time, also across ordinary sweeps");
}

void add_exclusions(CLI::App& cmd) {
  for (const auto& pair : internal::exclusions()) {
    auto* one = cmd.get_option_no_throw(internal::as_flag(pair.one.name));
    auto* other = cmd.get_option_no_throw(internal::as_flag(pair.other.name));
    if (one != nullptr && other != nullptr)
      one->excludes(other);
  }
}

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
//
// The command lines of `run`, `each`, `lead` and `lock`.
#pragma once

#include "leasehold/cli/declaration.hpp"
#include "leasehold/run/run_settings.hpp"

#include <functional>

namespace CLI {

class Option;

} // namespace CLI

namespace leasehold::app {

/// The command line, before it is validated.
struct run_words {
  /// run, each, lead or lock.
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
  std::string missed = "once";
  std::string late_after;
  std::string time_limit;
  CLI::Option* wait_option = nullptr;
  bool no_wait = false;
  std::string grace = "10s";
  std::string stop_signal = "TERM";
  bool shell = false;

  bool has_wait_option() const;
};

/// Fails if an option is invalid.
run_settings check(const globals& flags, const run_words& words);

/// Declares the options that all four have, and that `action` runs the command.
/// The result lives as long as `cmd`.
run_words&
add_shared_options(CLI::App& cmd, globals& flags, chosen& run,
                   std::function<int(const globals&, const run_words&)> action,
                   const char* name, const char* description);

/// Declares `--every`, `--missed` and `--once`.
void add_period_options(CLI::App& cmd, run_words& words);

/// Tells CLI11, and so the help, which of the declared options `resolve`
/// refuses together.
void add_exclusions(CLI::App& cmd);

} // namespace leasehold::app

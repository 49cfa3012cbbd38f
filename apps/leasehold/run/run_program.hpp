// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/duration.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/process/descriptor.hpp"

#include <csignal>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::app {

/// One command under one lease; checked.
struct run_settings {
  std::string work_id;
  std::vector<std::string> argv;
  std::string holder;

  /// Stand by and run the command again and again, instead of once.
  bool is_election = false;
  bool once = false;

  /// Leave the record of the lease as it was found; if there was none, none,
  /// unless it has a state now.
  bool is_lock = false;

  duration ttl = std::chrono::seconds{30};
  duration renew{0};
  std::optional<duration> margin;
  duration store_timeout = std::chrono::seconds{5};

  /// How long to wait while somebody else has the lease: zero = not at all,
  /// absent = for ever.
  std::optional<duration> wait = duration{0};
  /// How much of that is over already.
  duration waited{0};
  int held_exit = 75;

  int stop_signal = SIGTERM;
  duration grace = std::chrono::seconds{10};
  std::vector<int> retired_codes;

  /// Files; empty: none.
  std::string state_in;
  std::string state_out;
  std::string report;

  /// For `sh -c`; empty: none.
  std::string on_lost;
  std::string stop_command;

  /// Say only what went wrong.
  bool quiet = false;

  /// What other commands need to find the same store.
  std::string store_flags;
};

/// Runs the command and returns the exit code of the program.
/// @param passed What the command gets besides its standard streams.
int run_command(const run_settings& settings,
                const backend::store_source& source, logger& log,
                std::vector<process::descriptor> passed);

} // namespace leasehold::app

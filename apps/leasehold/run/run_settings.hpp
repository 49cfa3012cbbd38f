// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <csignal>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::app {

/// The validated options of `run`, `lead` or `lock`.
struct run_settings {
  std::string work_id;
  std::vector<std::string> argv;
  std::string holder;
  std::string contact;

  /// For `lead`: stand by, and run the command whenever we are the leader.
  bool is_election = false;
  /// `lead` ends after one term, and `run` succeeds only one time.
  bool once = false;

  /// For `lock`: leave the record of the lease as it was found, and delete
  /// one that only locks have used.
  bool is_lock = false;
  /// For `lock --shared`: be one of the lock's readers.
  bool is_shared = false;

  duration ttl = std::chrono::seconds{30};
  duration renew{0};
  std::optional<duration> margin;
  duration store_timeout = std::chrono::seconds{5};

  /// How long to wait for the lease: zero = not at all,
  /// absent = forever.
  std::optional<duration> wait = duration{0};
  /// How much of `wait` has already passed.
  duration waited{0};
  int held_exit = 75;
  /// Whether `wait` also applies if the work is already paused by an operator
  /// when we first ask for the lease.
  bool waits_for_resume = true;

  /// Run only if the last success began at least this long ago.
  duration at_most_every{0};
  /// The values of --late-after and --time-limit; zero if they were not given.
  duration late_after{0};
  duration time_limit{0};
  std::optional<bool> afresh;
  bool discards = false;
  /// The scheduled time that this run is for; 0 if there is none.
  std::int64_t due_us = 0;
  /// It was given as a date, and is that date's midnight in UTC.
  bool is_date = false;
  /// The value of --every, and the time that decides its period.
  std::string every;
  std::int64_t called_us = 0;
  /// Run even if the work is done.
  bool runs_again = false;
  std::uint32_t places = 0;
  bool keeps_stderr = false;
  /// See process::child_spec.
  bool spares_children = false;

  int stop_signal = SIGTERM;
  duration grace = std::chrono::seconds{10};
  std::vector<int> retired_codes;
  std::vector<int> completed_codes;

  /// The paths from --state-in, --state-out and --report; empty if not given.
  std::string state_in;
  std::string state_out;
  std::string report;

  /// Command lines for `sh -c`; empty if not given.
  std::string on_lost;
  std::string stop_command;

  /// Print errors only.
  bool quiet = false;

  /// Returns process::child_spec::store, once the lease is held.
  std::function<std::string()> nested_store;

  /// The options that select this store, for commands suggested in messages.
  std::string store_flags;
  /// The other options as they were given, for such commands. Those about the
  /// checkpoint are missing, and those about times are in `time_flags`.
  std::string other_flags;
  std::string time_flags;

  /// Whether the work is done after a success, for good or for a period.
  bool has_period() const {
    return !is_election && (once || !every.empty());
  }

  /// Whether the command may run more than once.
  bool repeats() const {
    return is_election && !once;
  }
};

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/spec/resolve.hpp"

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
  /// For `lead --once`.
  bool has_one_term = false;

  /// The options that describe the run, and what they amount to.
  internal::run_request request{.is_from_shell = true};
  internal::run_spec spec;

  duration ttl = std::chrono::seconds{30};
  duration renew{0};
  std::optional<duration> margin;
  duration store_timeout = std::chrono::seconds{5};

  /// How much of the time for waiting has already passed.
  duration waited{0};
  int held_exit = 75;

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

  /// Whether the command is `lock`.
  bool is_lock() const {
    return request.lock;
  }

  /// How long to wait for the lease; absent means for ever.
  std::optional<duration> wait_limit() const {
    if (!spec.wait.waits_at_all())
      return duration::zero();
    return spec.wait.timeout > duration::zero()
             ? std::optional{spec.wait.timeout}
             : std::nullopt;
  }

  /// Whether the command runs again after each term.
  bool repeats() const {
    return is_election && !has_one_term;
  }
};

} // namespace leasehold::app

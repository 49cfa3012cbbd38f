// SPDX-License-Identifier: Apache-2.0
//
// An actor that calls a LEASE as those of users do: by `request`.
#pragma once

#include "leasehold/bench/load.hpp"
#include "leasehold/messages.hpp"

#include <functional>
#include <span>

namespace leasehold::app {

enum class bench_call : std::uint8_t {
  acquire,
  release,
  renew,
  checkpoint,
  forget
};

struct bench_unit {
  std::string work_id;
  /// Empty if it has no record.
  token tok;
};

/// What all callers of one pass do. In a round, a caller makes each of `calls`
/// for its next `batch` units at once, and waits for the answers.
struct caller_plan {
  lease_actor lease;
  std::vector<bench_call> calls;
  std::size_t batch = 1;
  /// Its first bytes change with each checkpoint.
  std::string_view state;
  /// Asked after each round, on any thread, with the caller's report so far.
  std::function<bool(const load_report&)> goes_on;
  /// Whether a caller starts over after its last unit.
  bool repeats = false;
};

/// Empty figures for each of the plan's calls.
std::vector<load_figures> no_figures(const caller_plan& plan);

/// Keeps the first outage, or else the first failure.
void take_failure(load_report& to, const caf::error& err);

/// Divides `units` among so many actors, and waits for their end.
load_report run_callers(caf::actor_system& sys, const caller_plan& plan,
                        std::span<bench_unit> units, std::size_t callers);

} // namespace leasehold::app

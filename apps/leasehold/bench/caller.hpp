// SPDX-License-Identifier: Apache-2.0
//
// The actors that generate the load of `bench`. They call a LEASE with
// `request`, as the actors of users do.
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
  /// Empty if the unit has no record in the store.
  token tok;
};

/// What all callers of one pass do. In a round, a caller makes each of `calls`
/// for its next `batch` units at once, and waits for the answers.
struct caller_plan {
  lease_actor lease;
  std::vector<bench_call> calls;
  std::size_t batch = 1;
  /// The state to store. Its first bytes are changed for each checkpoint.
  std::string_view state;
  /// Returns whether the caller starts another round. It is called after each
  /// round, on any thread, with the caller's report so far.
  std::function<bool(const load_report&)> goes_on;
  /// Whether a caller starts over after its last unit.
  bool repeats = false;
};

/// Returns one empty set of figures for each of the plan's calls.
std::vector<load_figures> no_figures(const caller_plan& plan);

/// Records `err` in the report, which keeps the first outage, or the first
/// other failure if there was no outage.
void take_failure(load_report& to, const caf::error& err);

/// Divides `units` among `callers` actors, waits until all have finished, and
/// returns the sum of their reports.
load_report run_callers(caf::actor_system& sys, const caller_plan& plan,
                        std::span<bench_unit> units, std::size_t callers);

} // namespace leasehold::app

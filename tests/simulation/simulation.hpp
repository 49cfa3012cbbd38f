// SPDX-License-Identifier: Apache-2.0
//
// One hour in the life of a few processes that share a store, decided by a
// seed: what they do, what goes wrong, and who runs next.
#pragma once

#include "simulation/checker.hpp"
#include "simulation/environment.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::proof {

struct run_options {
  std::uint64_t seed = 1;

  /// What goes wrong; absent: what the seed says.
  std::optional<std::vector<fault>> faults;

  /// Null: in memory.
  backend::store_ptr (*open)(const store_clock& clock) = nullptr;

  ticks length = 3600 * second;

  /// See the usage of `simulate`. All others decide their own length.
  std::string scene = "leases";

  /// The scene "table" plays only the runs whose name contains this.
  std::string only;

  /// The scene "calendar" puts all that has happened into its figures.
  bool tells = false;
};

struct run_report {
  /// Of everything that happened; equal for equal options.
  std::uint64_t hash = 0;
  std::uint64_t steps = 0;
  std::vector<fault> faults;
  std::vector<violation> violations;
  history story;
  /// What the scene has measured, if anything.
  std::string figures;
};

/// Runs it: faults for four fifths of the time, then none, then everybody is
/// told to end. Then checks what happened.
run_report simulate(const run_options& how);

run_report simulate_load(run_options how);

run_report simulate_entities(run_options how);

run_report simulate_due(const run_options& how);

run_report simulate_calendar(const run_options& how);

run_report simulate_places(const run_options& how);

run_report simulate_shares(const run_options& how);

run_report simulate_waits(const run_options& how);

run_report simulate_service(const run_options& how);

run_report simulate_check(const run_options& how);

run_report simulate_check_nights(const run_options& how);

/// The first part of `simulate_due`.
run_report simulate_due_year(const run_options& how);

run_report simulate_table(const run_options& how);

run_report simulate_ordinary(const run_options& how);

/// The scenes other than these and "leases".
run_report simulate_fleet(const run_options& how);

/// Leaves out faults without which the run still breaks the same rule.
std::vector<fault> shrink(run_options how, const run_report& failed);

/// For people: seed, what was broken, and the shrunk faults.
std::string describe(const run_options& how, const run_report& failed);

} // namespace leasehold::proof

// SPDX-License-Identifier: Apache-2.0
//
// Calls that are made up to see how fast a store is, through the same actors as
// real work.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/duration.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace leasehold::app {

enum class load_kind : std::uint8_t {
  /// Acquires leases and releases them again.
  cycle,
  renew,
  checkpoint,
  /// One LEASE releases what another one waits for; each has sessions of its
  /// own, as if it were another process.
  handoff,
};

struct load_options {
  /// Calls on their way at any time are `callers` * `batch`.
  std::size_t callers = 1;

  /// So many calls a caller makes at once; it goes on when all are answered.
  std::size_t batch = 1;

  /// Of all callers together, at least one for each call on its way.
  std::size_t leases = 1;

  /// Of each checkpoint: bytes that no database can compress, or JSON.
  std::size_t state_bytes = 100;
  bool has_json_states = false;

  duration span = std::chrono::seconds{5};

  /// Sessions for ordinary calls, as in a configuration file.
  std::size_t sessions = 2;

  std::string holder_id;

  /// All work IDs start with it.
  std::string prefix;
};

/// What was measured of one kind of call.
struct load_figures {
  std::string operation;

  /// From each call to its answer, in ascending order.
  std::vector<duration> took;

  std::uint64_t failed = 0;

  /// How long it was measured, and what this process took of it.
  double seconds = 0;
  double cpu_seconds = 0;
};

struct load_report {
  std::vector<load_figures> figures;

  /// The first failure, if there was one.
  backend::failure why;

  /// Rows that could not be deleted again.
  std::size_t left_behind = 0;
};

/// Runs one kind of load, and deletes the rows it made. Ends early when `stop`
/// becomes true.
load_report run_load(const backend::store_source& source, load_kind kind,
                     const load_options& options,
                     const std::atomic<bool>& stop);

} // namespace leasehold::app

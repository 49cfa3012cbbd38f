// SPDX-License-Identifier: Apache-2.0
//
// Messages between leasehold's own actors; not part of any public interface.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/duration.hpp"
#include "leasehold/error.hpp"
#include "leasehold/exit_mode.hpp"
#include "leasehold/token.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// An actor to itself: process what has been queued.
struct flush {};

/// An alarm went off; the state says what for.
struct wake {};

/// Never sent; reserves its type ID.
struct lost {
  std::int64_t number = 0;
  std::string work_id;
};

/// POOL to SLOT: you may try to acquire.
struct slot_go {
  /// Whether to leave the waiting to the LEASE, which asks the store for all of
  /// its callers at once. Not where permits are scarce: a slot that waits would
  /// keep one from a slot that could work.
  bool wait = false;
  backend::due_rule due{};
};

/// SLOT to POOL or RUNNER: I have this grant; may its work start?
struct slot_asks {
  std::uint32_t index = 0;
  std::int64_t number = 0;
  ec due_ignored = ec::none;
};

/// POOL or RUNNER to SLOT: start the work of this grant or, with a code, give
/// the grant up. Without a number: stop waiting for a grant.
struct slot_order {
  std::int64_t number = 0;
  ec code = ec::none;
  std::string detail{};
};

/// SLOT to POOL: I would like to try again.
struct slot_wants {
  std::uint32_t index = 0;
};

enum class slot_phase : std::uint8_t {
  /// Waits for a permit, or for its pause to end.
  idle,
  acquiring,
  /// Its work executes.
  running,
  /// Stores the final state and releases.
  stopping,
  backoff,
  retired,
  dead,
  /// Ended because the pool was stopped.
  stopped,
};

std::string to_string(slot_phase x);

bool from_string(std::string_view name, slot_phase& x);

bool from_integer(std::uint8_t raw, slot_phase& x);

/// SLOT to POOL: my phase changed. `permit` says whether I keep my permit.
struct slot_is {
  std::uint32_t index = 0;
  slot_phase phase = slot_phase::idle;
  bool permit = false;
};

/// SLOT to POOL: send me slot_wake after this pause.
struct slot_sleeps {
  std::uint32_t index = 0;
  duration pause{0};

  /// not_due: the due time is done or missed. lease_held: another holder has
  /// it. work_failed: the work failed here.
  ec cause = ec::none;
};

/// POOL to SLOT: your pause is over.
struct slot_wake {};

/// A worker to its SLOT, see yield_place. The fencing token tells which run it
/// is about.
struct slot_yields {
  std::int64_t number = 0;
};

/// How a single run ended.
struct run_report {
  /// Empty if the lease was not granted.
  token tok;

  /// none = success.
  ec code = ec::none;
  ec also = ec::none;
  std::string detail;

  /// The exit that was stored, none if none was.
  exit_mode recorded = exit_mode::none;

  /// fenced or lease_window_exhausted if the lease was lost, else none.
  ec lost = ec::none;
};

} // namespace leasehold::internal

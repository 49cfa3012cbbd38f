// SPDX-License-Identifier: Apache-2.0
//
// When a unit runs next, by its schedule, its failures and triggers. A pure
// function; times are the store's.
#pragma once

#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/standing.hpp"

#include <limits>

namespace leasehold::fleet {

inline constexpr auto never_us = std::numeric_limits<std::int64_t>::max();

/// How long a member leaves a last attempt to the others.
inline constexpr duration last_attempt_wait = std::chrono::minutes{10};

/// The same for all units of a pool.
struct run_rules {
  const options& pool;
  std::string_view holder_id;
  duration rerun;
  duration backoff;
  failure_policy policy;
  /// How much longer than the others a member waits after its own failure.
  duration head_start;
  /// How long a holder that looks crashed gets to report a loss, before its
  /// unit is given up.
  duration report_time{0};
};

/// What is known of one unit.
struct unit_facts {
  std::string_view work_id;
  std::int64_t now_us = 0;
  /// If the store keeps no history, `past` is empty.
  bool has_history = true;
  unit_past past = {};
  backend::row_details details = {};
  /// The digest of its state; 0 if that is not known.
  std::uint32_t state = 0;
  /// Since when the pool has had the unit.
  std::int64_t known_us = 0;
  /// The last due time that the store has refused as done or missed.
  std::int64_t refused_us = 0;
  /// It was found due in time, and has only waited for its turn since.
  bool is_queued = false;
  /// A trigger is waiting for a run.
  bool is_called = false;
  /// See transfer::discards and transfer::due_us.
  bool discards = false;
  std::int64_t named_us = 0;
  /// The due time for which other units in the same queue have begun.
  std::int64_t batch_us = 0;
  /// Since when this member has reached the store without an outage.
  std::int64_t in_touch_us = 0;
  /// Another member has the unit, and takes work.
  bool has_other_member = false;
  /// The last failure of any unit here, if this member takes work last.
  std::int64_t suspect_us = 0;
  /// Without a history: it has failed here, and has attempts left.
  bool owes_retry = false;
};

struct next_run {
  enum class action : std::uint8_t { wait, run, mark };

  action act = action::wait;
  /// wait, run: when to decide again.
  std::int64_t until_us = never_us;
  /// wait: an operator may end it early, so its record must be polled.
  bool is_watched = false;
  /// run: even beyond the pool's share.
  bool is_urgent = false;
  /// The standing has no due time, so the store decides by `rule`.
  bool asks_store = false;
  bool is_quarantined = false;
  /// run: spares the members that come too late a grant.
  backend::due_rule rule = {};
  /// Of the start of the run, or of the mark.
  run_note note = {};
  /// run: see slot_start.
  bool has_spent_state = false;
  bool discards_state = false;
};

next_run plan_run(const run_rules& rules, const unit_facts& facts);

} // namespace leasehold::fleet

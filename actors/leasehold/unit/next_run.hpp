// SPDX-License-Identifier: Apache-2.0
//
// Decides when a unit runs next, from its schedule, its failures and operators'
// triggers. This is a pure function, and all times are on the store's clock.
#pragma once

#include "leasehold/fleet/options.hpp"
#include "leasehold/unit/past.hpp"

#include <limits>

namespace leasehold::fleet {

inline constexpr auto never_us = std::numeric_limits<std::int64_t>::max();

/// How long a member that may be at fault leaves a unit's last attempt to the
/// other members.
inline constexpr duration last_attempt_wait = std::chrono::minutes{10};

/// How long after its backoff a member leaves a unit to the others, if the unit
/// has failed on it twice.
inline constexpr duration offer_time = std::chrono::seconds{5};

/// The inputs of `plan_run` that are the same for all units of a pool.
struct run_rules {
  const options& pool;
  std::string_view holder_id;
  duration rerun;
  duration backoff;
  failure_policy policy;
  /// How much longer than the other members this one waits to retry a unit that
  /// has failed here, so that another member tries first.
  duration head_start;
  /// How long a holder that seems to have crashed gets to report that it has
  /// only lost its lease, before its unit is given up.
  duration report_time{0};
};

/// The inputs of `plan_run` that concern one unit.
struct unit_facts {
  std::string_view work_id;
  std::int64_t now_us = 0;
  /// If the store keeps no history, `past` has only the ledger.
  bool has_history = true;
  unit_past past = {};
  backend::row_details details = {};
  /// The digest of the unit's checkpoint; 0 if that is not known.
  std::uint32_t state = 0;
  /// Since when the pool has had the unit.
  std::int64_t known_us = 0;
  /// The last scheduled time for which the store has refused an acquire,
  /// because its run was already done or missed.
  std::int64_t refused_us = 0;
  /// The unit was found due in time, and has only waited for a permit since.
  bool is_queued = false;
  /// An operator's trigger names the unit, and no run has answered it yet.
  bool has_trigger = false;
  /// Whether that trigger discards the checkpoint, and the scheduled time for
  /// which it asks to run the unit (0 if it names none).
  bool discards = false;
  std::int64_t named_us = 0;
  /// The latest scheduled time for which some unit of the pool has begun to
  /// run. It is 0 unless the pool has max_held, which makes units queue for
  /// permits.
  std::int64_t batch_us = 0;
  /// Since when this member has reached the store without an outage.
  std::int64_t reachable_since_us = 0;
  /// Another member lists the unit too, and takes work.
  bool has_other_member = false;
  /// If this member takes work last because it keeps failing: the time of its
  /// last failure with any unit. Otherwise 0.
  std::int64_t own_failure_us = 0;
  /// Only for a store without history: the unit has failed on this member, and
  /// has attempts left.
  bool owes_retry = false;
  /// The unit has failed twice here, but not on some other member of the pool.
  bool has_sounder_peer = false;
  /// When the record's lease ends, unless it is renewed.
  std::int64_t expires_us = 0;
};

struct next_run {
  enum class action : std::uint8_t { wait, run, mark };

  action act = action::wait;
  /// For `wait` and `run`: when to decide again.
  std::int64_t until_us = never_us;
  /// For `wait`: an operator may end the wait early, so the unit's record must
  /// be polled.
  bool is_watched = false;
  /// For `run`: the unit may run even beyond the pool's share.
  bool is_urgent = false;
  /// The unit's history names no scheduled time for its next run, so the store
  /// decides by `rule` whether the unit is due.
  bool asks_store = false;
  bool is_quarantined = false;
  /// For `run`: sent with the acquire, so that the store refuses members that
  /// come after the work is done.
  backend::due_rule rule = {};
  /// What to write into the history: with the start of the run, or as a mark
  /// (an entry without a run).
  run_note note = {};
  /// For `run`: an operator has the checkpoint cleared.
  bool discards_state = false;
  /// For `wait`: from when this member asks the others to take the unit.
  std::int64_t offered_us = never_us;
};

next_run plan_run(const run_rules& rules, const unit_facts& facts);

} // namespace leasehold::fleet

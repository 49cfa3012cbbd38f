// SPDX-License-Identifier: Apache-2.0
//
// The one planner. It decides when a unit of a pool runs next, from its
// schedule, its failures and operators' triggers, and whether and for which
// time a call outside of a pool runs. This is a pure function.
#pragma once

#include "leasehold/fleet/completion.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/unit/begin_run.hpp"

namespace leasehold::internal {

/// The inputs of `plan_run` that are the same for all units of a pool.
struct run_rules {
  const fleet::options& pool;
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
struct unit_facts { // NOLINT(*.Padding): its fields are ordered by source.
  std::string_view work_id;
  store_time now = {};

  // -- from the record --------------------------------------------------------

  /// If the store keeps no history, `past` has only the ledger.
  bool has_history = true;
  unit_past past = {};
  last_success success = {};
  /// The digest of the unit's checkpoint, if that is known.
  std::optional<std::uint32_t> state = {};
  /// When the record's lease ends, unless it is renewed.
  std::optional<store_time> expires = {};

  // -- from operators ---------------------------------------------------------

  /// A trigger names the unit, and no run has answered it yet.
  bool has_trigger = false;
  /// The scheduled time that the trigger names, and whether it discards the
  /// checkpoint.
  std::optional<store_time> named = {};
  bool discards = false;

  // -- from this member -------------------------------------------------------

  /// Since when the pool has had the unit.
  store_time known_since = {};
  /// Since when this member has reached the store without an outage.
  store_time reachable_since = {};
  /// The last scheduled time for which the store has refused an acquire,
  /// because its run was already done or missed.
  std::optional<store_time> refused = {};
  /// The unit was found due in time, and has only waited for a permit or a
  /// prerequisite since.
  bool is_queued = false;
  /// The latest scheduled time for which some unit of the pool has begun to
  /// run. It is absent unless the pool has max_held, which makes units queue
  /// for permits.
  std::optional<store_time> batch = {};
  /// If this member takes work last because it keeps failing: the time of its
  /// last failure with any unit.
  std::optional<store_time> own_failure = {};
  /// Only for a store without history: the unit has failed on this member, and
  /// has attempts left.
  bool owes_retry = false;
  /// Another member lists the unit too, and takes work.
  bool has_other_member = false;
  /// The unit has failed twice here, but not on some other member of the pool.
  bool has_sounder_peer = false;
  /// The record of the pool that this one runs after; null if there is none.
  const fleet::followed_pool* followed = nullptr;
  /// If the list of units is read for each due time: it is good up to this one.
  std::optional<store_time> listed_until = {};

  // -- only for a call --------------------------------------------------------

  const backend::row* record = nullptr;
  /// This machine's time when the record had been read.
  store_time own_time = {};
};

/// What a due unit of a pool waits for.
enum class prerequisite : std::uint8_t { none, other_pool, list };

struct next_run { // NOLINT(*.Padding): its fields are ordered by action.
  /// Only a pool writes marks, and only a call is refused.
  enum class action : std::uint8_t { wait, run, mark, refuse };

  action act = action::wait;
  /// For `wait` and `run`: when to decide again, if time alone can change the
  /// decision. A call is made anew then, by its own clock.
  std::optional<store_time> until = {};
  /// For `wait`: an operator may end the wait early, so the unit's record must
  /// be polled.
  bool is_watched = false;
  /// For `run`: the unit may run even beyond the pool's share.
  bool is_urgent = false;
  /// If the unit's history names no time for its next run: the scheduled time
  /// for which the store decides by `rule` whether the unit is due.
  std::optional<store_time> asked = {};
  bool is_quarantined = false;
  /// For `run`: sent with the acquire, so that the store refuses members that
  /// come after the work is done.
  backend::due_rule rule = {};
  /// What to write into the history: with the start of the run, or as a mark.
  run_note note = {};
  /// For `run`: an operator has the checkpoint cleared.
  bool discards_state = false;
  /// For `wait`: from when this member asks the others to take the unit.
  std::optional<store_time> offered = {};
  /// For `run`: as in `planned_run`.
  std::optional<calendar> times = {};
  std::optional<store_time> owed = {};
  sequel then = sequel::none;
  /// For `refuse`.
  failure refusal = {};
  /// For `wait`: what must come before the run for `note.due_us`.
  prerequisite awaits = prerequisite::none;
};

/// Adds to `facts` the operators' triggers that no run up to the token `last`
/// has answered.
void add_triggers(const fleet::view& all, std::optional<std::int64_t> last,
                  unit_facts& facts);

/// Plans for a pool.
next_run plan_run(const run_rules& rules, const unit_facts& facts);

/// Plans for a call, under its lease.
next_run plan_run(const run_spec& call, const unit_facts& facts);

/// What the SLOT needs of a plan to run.
planned_run to_planned_run(next_run plan, unit_facts facts);

} // namespace leasehold::internal

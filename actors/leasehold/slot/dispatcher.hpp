// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/port.hpp"
#include "leasehold/slot/unit_state.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace leasehold::fleet {

namespace unit_events = internal::unit_events;
using internal::unit_phase;

/// What the pool has learned about a unit's lease since the unit was last
/// permitted to try it.
enum class availability : std::uint8_t {
  none,
  /// The lease was released while this pool was trying to acquire it.
  freed,
  /// Another holder has the lease.
  elsewhere,
};

/// A unit as its POOL knows it: its state, and the past events that decide when
/// it may try its lease and whether it is handed over.
struct unit {
  /// The work ID, which points to a key of dispatcher::index_of. Null if this
  /// index is vacant.
  const std::string* id = nullptr;
  std::uint32_t index = 0;
  /// Only the dispatcher changes the state. While the unit is active, this copy
  /// lags behind the state in its SLOT.
  internal::unit_state state{.phase = unit_phase::stopped};
  availability seen = availability::none;
  /// The observer has been told that another holder has the unit.
  bool told_elsewhere = false;
  /// An operator has handed the current run to this member, so it is not moved
  /// away to even out the shares.
  bool pinned = false;
  bool has_slot = false;
  /// The store has answered the unit's last acquire with a permanent error.
  bool is_refused = false;
  std::uint64_t turn = 0;
  /// A hash of the work ID; 0 once the unit is retired or removed.
  std::uint64_t digest = 0;
  /// The fencing token of its last grant.
  std::int64_t number = 0;
  /// The share_plan::epoch in which the unit was last handed over to even out
  /// the shares.
  std::uint64_t given_in = 0;
  moment added{0};
  moment granted_at{0};
  moment wanted_since{0};
  moment freed_at = long_ago;
  moment failed_at = long_ago;
};

/// Hands out the permits of a pool, each of which lets one unit try its lease
/// and run. Units get them in order, within max_held and within the limit that
/// the pool's share sets. Changes take effect with the next call of `next`.
class dispatcher {
public:
  /// `on_illegal` must end the SLOT of a unit that took an illegal step.
  dispatcher(std::uint32_t max_held,
             std::function<void(const unit&)> on_illegal)
    : max_held_(max_held), on_illegal_(std::move(on_illegal)) {
    // nop
  }

  /// The units, by their index.
  std::vector<unit> units;
  std::unordered_map<std::string, std::uint32_t> index_of;

  /// The number of permits that the pool's share allows; absent = no limit.
  /// Unlike max_held, urgent units may exceed it.
  std::optional<std::uint32_t> limit;

  /// The unit with this work ID; null unless it has a SLOT.
  unit* find(const std::string& work_id);

  /// Resets a unit whose new SLOT has started, to the phase `resting`.
  void open(unit& x);

  /// Retires a unit that has no SLOT, because its record says that it is
  /// retired.
  static void retire(unit& x) {
    x.state = {.phase = unit_phase::retired};
    x.digest = 0;
  }

  /// Applies an event to a unit's state, and updates the count of permits and
  /// the queue to match.
  internal::unit_effect step(unit& x, const unit_events::any& event);

  /// Whether `next` would give a permit.
  bool has_next() const;

  /// Gives a permit to the next unit, if that is possible.
  unit* next();

private:
  std::uint32_t max_held_;
  std::function<void(const unit&)> on_illegal_;
  std::uint32_t permits_ = 0;
  std::uint64_t last_turn_ = 0;
  /// The indexes of the units that wait for a permit, the urgent ones first.
  std::map<std::pair<bool, std::uint64_t>, std::uint32_t> queue_;
};

} // namespace leasehold::fleet

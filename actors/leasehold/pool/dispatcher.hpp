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

/// The latest news of a unit since its last permit.
enum class sighting : std::uint8_t {
  none,
  /// It was released during the attempt.
  freed,
  /// Another holder has it.
  elsewhere,
};

/// A unit as its POOL knows it: its state, and the history that decides when it
/// gets a permit and whether it is handed over.
struct unit {
  /// A key of `index_of`; null if this index is vacant.
  const std::string* id = nullptr;
  std::uint32_t index = 0;
  /// Only the dispatcher changes it. It lags behind that of an active SLOT.
  internal::unit_state state{.phase = unit_phase::stopped};
  sighting seen = sighting::none;
  /// The observer has heard that another holder has it.
  bool told_elsewhere = false;
  /// An operator has sent its run here.
  bool pinned = false;
  bool has_slot = false;
  /// The store has answered its last attempt with an error that will last.
  bool is_refused = false;
  std::uint64_t turn = 0;
  /// Of its ID; 0 once it is retired or removed.
  std::uint64_t digest = 0;
  /// The fencing token of its last grant.
  std::int64_t number = 0;
  /// The epoch in which it was last handed over for the balance.
  std::uint64_t given_in = 0;
  moment added{0};
  moment granted_at{0};
  moment wanted_since{0};
  moment freed_at = long_ago;
  moment failed_at = long_ago;
};

/// Hands out the permits of a pool: in order, and within max_held and the limit
/// that its share sets. Changes take effect with `next`.
class dispatcher {
public:
  /// `on_illegal` must end the SLOT of a unit that took an illegal step.
  dispatcher(std::uint32_t max_held,
             std::function<void(const unit&)> on_illegal)
    : max_held_(max_held), on_illegal_(std::move(on_illegal)) {
    // nop
  }

  /// By index.
  std::vector<unit> units;
  std::unordered_map<std::string, std::uint32_t> index_of;

  /// Unlike max_held it counts units that have yielded, and yields to urgent
  /// ones.
  std::optional<std::uint32_t> limit;

  /// Null unless the unit has a SLOT.
  unit* find(const std::string& work_id);

  /// A new SLOT has started, and rests.
  void open(unit& x);

  /// A unit without a SLOT has been found retired.
  static void retire(unit& x) {
    x.state = {.phase = unit_phase::retired};
    x.digest = 0;
  }

  /// Moves a unit, and with it its permit and its place in the queue.
  internal::unit_effect step(unit& x, const unit_events::any& event);

  /// Whether `next` would give a permit.
  bool has_next() const;

  /// Gives a permit to the next unit, if that is possible.
  unit* next();

private:
  std::uint32_t max_held_;
  std::function<void(const unit&)> on_illegal_;
  std::uint32_t permits_ = 0;
  std::uint32_t yielded_ = 0;
  std::uint64_t last_turn_ = 0;
  /// Indexes, the urgent ones first.
  std::map<std::pair<bool, std::uint64_t>, std::uint32_t> queue_;
};

} // namespace leasehold::fleet

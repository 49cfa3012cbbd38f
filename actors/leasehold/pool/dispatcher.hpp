// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/port.hpp"
#include "leasehold/protocol/private_messages.hpp"

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::fleet {

enum class stage : std::uint8_t {
  /// It has no slot.
  absent,
  /// Its slot pauses.
  resting,
  /// A wish or the schedule holds it back.
  barred,
  /// Another holder has it, and nobody polls it.
  parked,
  /// It waits for a permit.
  ready,
  trying,
  /// It is granted, and the wishes are being read.
  checking,
  running,
  releasing,
};

/// A unit of a pool, as far as it matters for when it may run.
struct unit {
  /// Owned by the pool; valid unless the unit is absent.
  const std::string* id = nullptr;
  std::uint32_t index = 0;
  stage at = stage::absent;
  bool permit = false;
  /// It is being removed.
  bool leaving = false;
  /// It may be taken beyond the limit.
  bool urgent = false;
  /// Its attempt waits in the LEASE.
  bool waits = false;
  /// It was reported free during its attempt.
  bool hinted = false;
  /// Another holder had it since its last attempt; and the observer knows.
  bool elsewhere = false;
  bool told_elsewhere = false;
  /// Its run was asked to stop.
  bool interrupted = false;
  /// An operator has sent its run here.
  bool pinned = false;
  /// See timetable::rule.
  bool queued_on_time = false;
  std::uint64_t turn = 0;
  /// Of its ID; 0 once it is retired or removed.
  std::uint64_t digest = 0;
  /// The fencing token of its last grant.
  std::int64_t number = 0;
  /// The epoch in which it was last handed over for the balance.
  std::uint64_t given_in = 0;
  /// Due times: that of its last attempt, and the last that is done or missed.
  std::int64_t tried_us = 0;
  std::int64_t done_us = 0;
  moment added{0};
  moment wanted_since{0};
  moment freed_at = long_ago;
  moment failed_at = long_ago;

  bool is_waiting() const {
    return at == stage::parked || at == stage::ready;
  }

  /// It keeps its lease without a permit: see yield_place.
  bool has_yielded() const {
    return at >= stage::running && !permit;
  }
};

/// Hands out the permits of a pool: in order, and within max_held and the limit
/// that its share sets. Changes take effect with `next`.
class dispatcher {
public:
  explicit dispatcher(std::uint32_t max_held) : max_held_(max_held) {
    // nop
  }

  /// By index.
  std::vector<unit> units;

  /// Unlike max_held it counts units that have yielded, and yields to urgent
  /// ones.
  std::optional<std::uint32_t> limit;

  /// A slot has started, and rests.
  unit& open(std::uint32_t index, const std::string& id);

  /// It is being removed, and gets no more permits.
  void withdraw(std::uint32_t index);

  /// Changes its stage, and takes its permit back unless it is kept.
  void move(unit& x, stage to, bool keeps_permit = false);

  /// Follows what its slot reports.
  void follow(const internal::slot_is& what);

  /// Makes it ready, unless it is leaving.
  void enqueue(unit& x, bool urgent = false);

  /// Gives a permit to the next unit, if that is possible.
  unit* next();

private:
  std::uint32_t max_held_;
  std::uint32_t permits_ = 0;
  std::uint32_t yielded_ = 0;
  std::uint64_t last_turn_ = 0;
  /// Indexes, the urgent ones first.
  std::map<std::pair<bool, std::uint64_t>, std::uint32_t> queue_;
};

} // namespace leasehold::fleet

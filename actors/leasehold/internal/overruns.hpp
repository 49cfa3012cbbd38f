// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/internal/alarms.hpp"
#include "leasehold/lease_options.hpp"
#include "leasehold/messages.hpp"

#include <unordered_map>

namespace leasehold::internal {

/// The part of a RENEWAL that names work which outlasts its lost window.
class overruns {
public:
  using time_point = caf::actor_clock::time_point;

  /// After a loss: plans another look if a handler is running. Returns
  /// whether it did; `look` then sets the timer.
  bool watch(const keep& lost, time_point now);

  /// Part of what `self` does on `wake`.
  template <class Self, class Handle>
  void look(Self* self, const Handle& to, const lease_options& options) {
    while (auto id = alarms_.pop_due(self->clock().now()))
      report(watched_.extract(*id).mapped(), options);
    alarms_.arm(self, to);
  }

  void clear();

private:
  static void report(const keep& lost, const lease_options& options);

  /// By the ID of the HOLD.
  std::unordered_map<caf::actor_id, keep> watched_;
  alarms<caf::actor_id> alarms_;
};

} // namespace leasehold::internal

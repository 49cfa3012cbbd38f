// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/wishes.hpp"
#include "leasehold/pool/dispatcher.hpp"

#include <string>
#include <vector>

namespace leasehold::fleet {

/// The interface of a POOL to its agent.
class pool_side {
public:
  virtual ~pool_side() = default;

  /// Null unless the unit has a slot.
  virtual unit* find_unit(const std::string& work_id) = 0;

  /// These send the SLOT of a unit slot_recall, the answer to its slot_asks,
  /// and slot_interrupt.
  virtual void recall(const unit& x) = 0;
  virtual void answer(const unit& x, veto why, internal::slot_start start) = 0;
  virtual void interrupt(const unit& x, veto why) = 0;

  /// Gives a unit that has failed for good a new slot.
  virtual void revive(const std::string& work_id) = 0;

  /// Makes the LEASE try these waiting acquires at once.
  virtual void hint(std::vector<std::string> work_ids) = 0;

  /// Hands out permits, and answers run_pool if all is over.
  virtual void proceed() = 0;
};

} // namespace leasehold::fleet

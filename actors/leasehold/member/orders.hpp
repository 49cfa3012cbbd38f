// SPDX-License-Identifier: Apache-2.0
//
// What an agent wants its POOL to do. The POOL collects these after each call.
#pragma once

#include "leasehold/fleet/wishes.hpp"
#include "leasehold/protocol/private_messages.hpp"

#include <variant>

namespace leasehold::fleet::orders {

/// Cancels the acquire of a SLOT.
struct recall {
  std::uint32_t index = 0;
};

/// Answers a SLOT that has got its lease and asks whether to start the work.
/// The work starts, unless `verdict` is a failure.
struct answer {
  std::uint32_t index = 0;
  internal::fallible<> verdict;
  internal::slot_start start;
};

/// Stops the work of a grant.
struct interrupt {
  std::uint32_t index = 0;
  internal::slot_interrupt what;
};

/// Gives a new SLOT to a unit that has failed for good or retired, because an
/// operator has triggered or reset it.
struct revive {
  std::string work_id;
};

/// Makes the LEASE try these waiting acquires at once.
struct hint {
  std::vector<std::string> work_ids;
};

using any = std::variant<recall, answer, interrupt, revive, hint>;

} // namespace leasehold::fleet::orders

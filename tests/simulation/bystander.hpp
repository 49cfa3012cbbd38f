// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/protocol/run_end.hpp"

#include "simulation/mortal_command.hpp"

namespace leasehold::proof {

/// Takes `work_id` as a lock or a dry run does, from a machine of its own, up
/// to a dozen times. Each grant is given back, left to lapse, or revoked.
inline void take_without_run(stage& world, std::size_t place, dice& luck,
                             const std::string& work_id) {
  using backend::operation;
  constexpr duration ttl = std::chrono::milliseconds{100};
  mortal_command command{world, place, 1000};
  auto apply = [&](const operation& op) {
    return command.execute({&op, 1})[0];
  };
  for (auto count = luck.chance(0.1) ? 12 : 1; count > 0; --count) {
    auto got = apply(
      operation::acquire(work_id, "bystander", ttl, 0,
                         {.skips_retired = luck.chance(0.5), .is_run = false}));
    if (!got.ok())
      return;
    auto tok
      = internal::token_access::make(work_id, "bystander", got.number, 0);
    if (luck.chance(0.3))
      apply(internal::undo(tok, got.previous.exit));
    else if (luck.chance(0.2))
      apply(operation::fence(tok));
    command.waiter()(2 * ttl);
  }
}

} // namespace leasehold::proof

// SPDX-License-Identifier: Apache-2.0
//
// A table from the lease of a shard or a singleton to the HOST actor that runs
// its entities in this process. Thread-safe.
#pragma once

#include "leasehold/messages.hpp"

namespace leasehold::internal::directory {

void add(caf::actor_system& sys, const token& tok, caf::actor_addr host);

void remove(caf::actor_system& sys, const token& tok);

/// The HOST that was added for the lease that `grant` names; null if there is
/// none.
caf::strong_actor_ptr find(caf::actor_system& sys, const find_host& grant);

} // namespace leasehold::internal::directory

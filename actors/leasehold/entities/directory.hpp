// SPDX-License-Identifier: Apache-2.0
//
// Which HOST of this process serves which grant. Thread-safe.
#pragma once

#include "leasehold/messages.hpp"

namespace leasehold::internal::directory {

void add(caf::actor_system& sys, const token& tok, caf::actor_addr host);

void remove(caf::actor_system& sys, const token& tok);

/// The HOST that serves this grant; null if there is none.
caf::strong_actor_ptr find(caf::actor_system& sys, const find_host& grant);

} // namespace leasehold::internal::directory

// SPDX-License-Identifier: Apache-2.0
//
// Warnings about a lock that does not do what its user may expect. Each takes
// one look at the store, and says nothing if that fails.
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/run/wait_display.hpp"

namespace leasehold::app {

/// Warns if somebody holds a place of the semaphore `name`. It returns after
/// the look, or after a second if the store is slower.
void warn_of_held_place(wait_display& display, const backend_actor& store,
                        const std::string& name);

/// Warns if an ancestor of this process holds the lease `name`, or one of its
/// `places`. It returns at once.
void warn_of_own_parent(wait_display& display, const backend_actor& store,
                        const std::string& name, std::uint32_t places);

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/run/wait_display.hpp"

namespace leasehold::app {

/// Warns if somebody holds a place of the semaphore `name`. It takes one look
/// at the store, and says nothing if that fails. It returns after the look, or
/// after a second if the store is slower.
void warn_of_held_place(wait_display& display, const backend_actor& store,
                        const std::string& name);

} // namespace leasehold::app

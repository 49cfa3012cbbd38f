// SPDX-License-Identifier: Apache-2.0
//
// The semaphores that the members of a fleet use.
#pragma once

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/view.hpp"

namespace leasehold::fleet {

/// The semaphores that the members use, with their numbers of places.
semaphore_sizes semaphores_of(const view& all);

/// Whether a work ID is that of a place of a semaphore which some pool uses.
bool is_place_of_pool(const view& all, std::string_view work_id);

} // namespace leasehold::fleet

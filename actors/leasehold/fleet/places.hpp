// SPDX-License-Identifier: Apache-2.0
//
// A semaphore as records of the store (ADR 61). Its places are the leases
// "NAME#1" to "NAME#N".
#pragma once

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/view.hpp"

namespace leasehold::fleet {

/// Why `name` or `places` is invalid for a semaphore; empty if both are valid.
std::string semaphore_problem(const std::string& name, std::uint32_t places);

/// Why a pool with the semaphore `name` cannot have a unit of that name.
std::string own_semaphore_problem(const std::string& name);

/// The semaphores that the members use, with their numbers of places.
semaphore_sizes semaphores_of(const view& all);

/// Whether a work ID is that of a place of a semaphore which some pool uses.
bool is_place_of_pool(const view& all, std::string_view work_id);

} // namespace leasehold::fleet

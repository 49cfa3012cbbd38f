// SPDX-License-Identifier: Apache-2.0
//
// A semaphore as records of the store (ADR 61). Its places are the leases
// "NAME#1" to "NAME#N".
#pragma once

#include "leasehold/failure.hpp"

#include <cstdint>
#include <string>

namespace leasehold::internal {

/// Refuses a name or a number of places that no semaphore can have.
fallible<> check_semaphore(const std::string& name, std::uint32_t places);

/// Why a pool with the semaphore `name` cannot have a unit of that name.
std::string own_semaphore_problem(const std::string& name);

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// Finds the problems that keep a member from its work, which it publishes in
// its member record.
#pragma once

#include "leasehold/fleet/view.hpp"
#include "leasehold/slot/dispatcher.hpp"

#include <vector>

namespace leasehold::fleet {

/// Whether a unit has the name of its own pool's semaphore, or of place 1 of
/// that. A run of that unit would have to acquire the same lease twice.
bool is_of_own_semaphore(const member& self, std::string_view work_id);

/// Adds a problem for the units whose work ID is that of a semaphore's place,
/// and one for the units whose lease the store refuses.
void add_unit_problems(std::vector<member_problem>& to, const view& all,
                       const member& self, const dispatcher& permits);

/// Limits the number of problems and the length of their texts, since every
/// member reads them with each poll.
void limit_problems(std::vector<member_problem>& all);

} // namespace leasehold::fleet

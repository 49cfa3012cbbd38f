// SPDX-License-Identifier: Apache-2.0
//
// What keeps a member from its work, for its record.
#pragma once

#include "leasehold/fleet/view.hpp"
#include "leasehold/pool/dispatcher.hpp"

#include <vector>

namespace leasehold::fleet {

/// Whether a unit is the first place of its own pool's semaphore. Its run would
/// have to acquire that lease twice.
bool is_own_first_place(const member& self, std::string_view work_id);

/// Adds the units that collide with a place, and those that the store refuses.
void add_unit_problems(std::vector<member_problem>& to, const view& all,
                       const member& self, const dispatcher& permits);

/// Cuts the list and its texts, since every member reads them each second.
void limit_problems(std::vector<member_problem>& all);

} // namespace leasehold::fleet

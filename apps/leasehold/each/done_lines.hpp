// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace leasehold::app {

/// Removes the units that have succeeded for `due_us`, or at all if that is 0.
/// It reads their records in pages, and only saves time: for a unit that stays,
/// also after an error, the run itself finds out whether it is done.
void remove_done(std::vector<std::string>& work_ids, std::int64_t due_us,
                 backend::store& from);

} // namespace leasehold::app

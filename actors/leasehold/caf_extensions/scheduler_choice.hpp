// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/compat/version.hpp"

namespace leasehold::detail {

/// Selects CAF's work-sharing scheduler in `cfg`, unless `cfg` already names a
/// scheduler or has settings for the work-stealing one.
void pick_scheduler(caf::actor_system_config& cfg);

} // namespace leasehold::detail

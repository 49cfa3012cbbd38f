// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/compat/version.hpp"

namespace leasehold::detail {

/// Picks work sharing, unless `cfg` names a scheduler or tunes work stealing.
void pick_scheduler(caf::actor_system_config& cfg);

} // namespace leasehold::detail

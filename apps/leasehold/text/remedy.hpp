// SPDX-License-Identifier: Apache-2.0
//
// The command line that an operator is advised to run for a unit.
#pragma once

#include "leasehold/fleet/overview.hpp"

#include <string>

namespace leasehold::app {

/// Whether the unit stands for all lines of `leasehold each`.
bool is_batch(const fleet::unit_report& x);

/// Whether a pool is running that will start the unit.
bool has_running_pool(const fleet::unit_report& x, const fleet::view& all);

/// The command that runs the oldest of a unit's dropped times, or one line of a
/// batch for it; empty if it has none.
std::string make_up_command(const fleet::unit_report& x,
                            const fleet::view& all);

/// The command to suggest to an operator for a unit that is paused, is in
/// trouble or has a warning; empty for any other unit.
std::string remedy_of(const fleet::unit_report& x, const fleet::view& all);

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
//
// What an operator is told of a unit whatever its condition. Callers must
// escape the texts before printing them.
#pragma once

#include "leasehold/fleet/overview.hpp"

#include <string>

namespace leasehold::app {

/// What is wrong; empty unless the unit `has_warning`.
std::string brief_warning(const fleet::unit_report& x);

/// The same, with the commands that end the warning.
std::string warning_text(const fleet::unit_report& x, const fleet::view& all);

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/default_holder.hpp"

#include <string>

namespace leasehold::app {

using internal::default_holder;

/// The operator who runs this command: user@host.
std::string operator_name();

} // namespace leasehold::app

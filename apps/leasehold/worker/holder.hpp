// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace leasehold::app {

/// The default holder ID: host:pid:random.
std::string default_holder();

/// The operator who runs this command: user@host.
std::string operator_name();

} // namespace leasehold::app

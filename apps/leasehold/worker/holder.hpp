// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace leasehold::app {

/// Who we are in the store unless somebody says otherwise: host:pid:random.
std::string default_holder();

/// Who runs this command: user@host.
std::string operator_name();

} // namespace leasehold::app

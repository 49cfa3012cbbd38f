// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/http/document.hpp"

#include <string>

namespace leasehold::app::http {

/// The page of this process: its pools, elections and recent events.
std::string make_page(const process_status& x);

} // namespace leasehold::app::http

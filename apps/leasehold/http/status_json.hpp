// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/metrics/status.hpp"

#include <nlohmann/json.hpp>

namespace leasehold::app::http {

/// The document of /status.json, described in docs/reference/monitoring.md.
/// Unknown values are null, never absent.
nlohmann::ordered_json to_json(const process_status& x);

} // namespace leasehold::app::http

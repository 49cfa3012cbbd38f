// SPDX-License-Identifier: Apache-2.0
//
// The pages and JSON documents, each made in a file of its own.
#pragma once

#include "leasehold/http/document.hpp"
#include "leasehold/http/page_query.hpp"
#include "leasehold/http/server.hpp"
#include "leasehold/http/timeline.hpp"
#include "leasehold/metrics/status.hpp"
#include "leasehold/overview/reader.hpp"

#include <nlohmann/json.hpp>

#include <string>

namespace leasehold::app::http {

/// The page of this process: its pools, elections and recent events.
std::string make_page(const process_status& x);

/// The page of the whole fleet: its problems, its members and its runs.
std::string make_fleet_page(const process_status& server,
                            const fleet_snapshot& seen,
                            const holder_colors& colors,
                            const page_query& query);

/// The page of the unit `query.id`, with its last runs. The status is 404 if
/// the fleet has no such unit.
response make_unit_page(const process_status& server,
                        const fleet_snapshot& seen, const holder_colors& colors,
                        const page_query& query);

/// What the pages of the fleet and of its units show, as JSON.
response make_fleet_json(const fleet_snapshot& seen, const page_query& query);

/// The document of /status.json, described in docs/reference/monitoring.md.
/// Unknown values are null, never absent.
nlohmann::ordered_json to_json(const process_status& x);

} // namespace leasehold::app::http

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/http/page_query.hpp"
#include "leasehold/http/server.hpp"
#include "leasehold/http/timeline.hpp"
#include "leasehold/metrics/status.hpp"
#include "leasehold/overview/reader.hpp"

namespace leasehold::app::http {

/// The page of the unit `query.id`, with its last runs. The status is 404 if
/// the fleet has no such unit.
response make_unit_page(const process_status& server,
                        const fleet_snapshot& seen, const holder_colors& colors,
                        const page_query& query);

} // namespace leasehold::app::http

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/http/page_query.hpp"
#include "leasehold/http/timeline.hpp"
#include "leasehold/metrics/status.hpp"
#include "leasehold/overview/reader.hpp"

#include <string>

namespace leasehold::app::http {

/// The page of the whole fleet: its problems, its members and its runs.
std::string make_fleet_page(const process_status& server,
                            const fleet_snapshot& seen,
                            const holder_colors& colors,
                            const page_query& query);

} // namespace leasehold::app::http

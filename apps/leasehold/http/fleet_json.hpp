// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/http/page_query.hpp"
#include "leasehold/http/server.hpp"
#include "leasehold/overview/reader.hpp"

namespace leasehold::app::http {

/// What the pages of the fleet and of its units show, as JSON.
response make_fleet_json(const fleet_snapshot& seen, const page_query& query);

} // namespace leasehold::app::http

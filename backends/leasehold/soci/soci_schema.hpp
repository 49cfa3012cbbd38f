// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/soci/soci_session.hpp"

namespace leasehold::internal {

failure check_soci_schema(const soci_options& options);

failure apply_soci_schema(soci_options options);

/// Tests the driver, and warns of what the server and its dialect cannot
/// promise.
failure inspect_soci(const soci_options& options);

} // namespace leasehold::internal

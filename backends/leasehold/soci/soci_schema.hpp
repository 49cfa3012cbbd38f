// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/soci/soci_link.hpp"

namespace leasehold::internal {

backend::failure check_soci_schema(soci_link& link,
                                   const soci_options& options);

backend::failure apply_soci_schema(soci_options options);

/// Tests that the driver returns long values whole, and warns of each safeguard
/// that the server or its dialect lacks.
backend::failure inspect_soci(const soci_options& options);

} // namespace leasehold::internal

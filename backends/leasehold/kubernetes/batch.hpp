// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/kubernetes/api_session.hpp"

namespace leasehold::internal::kubernetes {

/// Implements `store::execute`.
std::vector<outcome> execute_batch(api_session& api,
                                   std::span<const operation> ops,
                                   const std::atomic<bool>& gives_up);

/// Takes a Lease that the API server has just sent. Its record gets its token.
seen_lease take_in(cluster& from, lease_object x);

} // namespace leasehold::internal::kubernetes

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"

#include <vector>

namespace leasehold::internal {

/// Lets the sessions of one store stand in for each other, so that no call
/// depends on a new connection while another connection works (ADR 89).
///
/// Returns one store for each session, in the same order. A call uses its own
/// session if that works, and else the first working one that is free. Further
/// sessions connect in the background when calls have to wait for each other,
/// but not in a process that only waits for leases. The last session is for
/// renewals: it connects at the first renewal, and serves other calls only if
/// no other session can connect.
std::vector<backend::store_ptr>
share_sessions(std::vector<backend::store_ptr> sessions);

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

namespace leasehold::fleet {

/// Wraps a BACKEND actor as a blocking store. Each call waits for the actor's
/// answer, for at most about `timeout`. `sweep` is not supported.
backend::store_ptr as_store(caf::actor_system& sys, backend_actor target,
                            duration timeout);

} // namespace leasehold::fleet

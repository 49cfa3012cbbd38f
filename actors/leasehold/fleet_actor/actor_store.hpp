// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

namespace leasehold::fleet {

/// A session that asks a BACKEND and blocks its thread until the answer, for at
/// most about `timeout`. It cannot sweep.
backend::store_ptr as_store(caf::actor_system& sys, backend_actor target,
                            duration timeout);

} // namespace leasehold::fleet

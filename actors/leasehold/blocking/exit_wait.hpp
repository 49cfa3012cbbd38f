// SPDX-License-Identifier: Apache-2.0
//
// Lets `exit` wait for the pending lease releases of each `host` (the actor
// system behind a blocking client) that was never destroyed.
#pragma once

#include "leasehold/support/immovable.hpp"

#include <memory>

namespace leasehold::blocking {

class host;

/// Makes `exit` wait for the pending releases of `whom`. This does not keep
/// `whom` alive.
void await_at_exit(const std::shared_ptr<host>& whom);

/// Waits for pending releases if this thread is inside `exit`. The destructor
/// of a static object may begin a release after the exit handler has already
/// waited.
void await_if_exiting();

/// Whether `whom` may have pending releases, and its LEASE still answers.
/// Always false inside a `prompt_exit`, and on the scheduler thread of a host.
bool is_worth_awaiting(host& whom);

/// While this object exists, an `exit` on its thread does not wait for
/// releases. So a callback that calls `exit` after a lease is lost ends the
/// process, and with it the work, at once.
class prompt_exit : leasehold::internal::immovable {
public:
  prompt_exit();
  ~prompt_exit();
};

} // namespace leasehold::blocking

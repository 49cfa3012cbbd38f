// SPDX-License-Identifier: Apache-2.0
//
// Lets a process start while its store is restarting.
#pragma once

#include "leasehold/backend/open.hpp"

#include <functional>

namespace leasehold::app {

/// The text for an outage that is being waited out.
std::string explain_outage(const std::string& detail);

/// How long a service waits at its start for a server that does not answer.
/// After that, a wrong URL is more likely than a restart.
duration restart_allowance(const backend::store_source& source, duration ttl);

/// The `restart_allowance` of any server.
duration restart_time(duration ttl);

/// Repeats `prepare` during an outage, for up to `limit`. It gives up after
/// `allowance` already, unless a full server has shown that the URL is right,
/// or a pooler queues the login. Prints one message about the wait, unless
/// `is_quiet`.
backend::failure
prepare_within(duration limit, duration allowance, bool is_quiet,
               const std::function<backend::failure()>& prepare);

} // namespace leasehold::app

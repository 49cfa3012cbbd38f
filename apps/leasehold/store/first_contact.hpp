// SPDX-License-Identifier: Apache-2.0
//
// A process that starts while its store restarts.
#pragma once

#include "leasehold/backend/open.hpp"

#include <functional>

namespace leasehold::app {

/// The text for an outage that is being waited out.
std::string explain_outage(const std::string& detail);

/// How long a service waits at its start for a server that does not answer.
/// After that, a wrong URL is more likely than a restart.
duration restart_allowance(const backend::store_source& source, duration ttl);

/// Repeats `prepare` during an outage, for up to `limit`, and says so once.
backend::failure
prepare_within(duration limit, bool is_quiet,
               const std::function<backend::failure()>& prepare);

} // namespace leasehold::app

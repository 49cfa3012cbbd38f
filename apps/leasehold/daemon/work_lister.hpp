// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/daemon/context.hpp"

#include <functional>
#include <string>
#include <vector>

namespace leasehold::app {

/// Called in the work lister's thread with each valid list.
using list_receiver = std::function<void(std::vector<std::string> work_ids)>;

/// Runs the command that lists a pool's units of work: at once, at the
/// interval of the source, and on internal::wake. Retries soon after a failure.
/// Ends on an exit message. `context` must outlive the actor. `has_work` says
/// that an earlier list has given the pool work.
caf::actor spawn_work_lister(caf::actor_system& sys,
                             const pool_context& context,
                             const config::pool& pool, bool has_work,
                             list_receiver on_list);

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/daemon/context.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace leasehold::app {

struct unit_listing {
  std::vector<std::string> work_ids;
  /// The last due time that the list was wanted for when its reading began.
  std::int64_t due_us = 0;
};

/// Called in the work lister's thread with each valid list.
using list_receiver = std::function<void(unit_listing)>;

/// Runs the command that lists a pool's units of work, or reads their file: at
/// once, at the interval of the source, and on internal::wake. Retries soon
/// after a failure. `wanted_us` is the source of `unit_listing::due_us`.
/// Ends on an exit message. `context` must outlive the actor. `has_work` says
/// that an earlier list has given the pool work.
caf::actor
spawn_work_lister(caf::actor_system& sys, const pool_context& context,
                  const config::pool& pool, bool has_work,
                  std::shared_ptr<const std::atomic<std::int64_t>> wanted_us,
                  list_receiver on_list);

} // namespace leasehold::app

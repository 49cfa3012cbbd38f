// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/process/supervisor.hpp"

#include <functional>
#include <string>
#include <vector>

namespace leasehold::app {

class logger;

/// What a work lister is built from. Supervisor and logger outlive it.
struct listing_options {
  std::string pool;
  config::work_source source;
  /// The pool has work by an earlier list.
  bool has_work = false;
  /// Whose variables the command gets, too.
  config::command run;
  process::supervisor* children = nullptr;
  logger* log = nullptr;
  /// Called in the actor's thread with each good list.
  std::function<void(std::vector<std::string> work_ids)> tell;
};

/// Runs the command that lists a pool's units of work: at once, as often as the
/// source says, and on internal::wake. After a failure it tries again soon.
/// End it by exit message.
caf::actor spawn_work_lister(caf::actor_system& sys, listing_options options);

} // namespace leasehold::app

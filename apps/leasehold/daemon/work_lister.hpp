// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/process/supervisor.hpp"

#include <atomic>
#include <functional>
#include <string>
#include <vector>

namespace leasehold::app {

class logger;
class problem_board;

/// All that it points to outlives the work lister.
struct listing_options {
  std::string pool;
  config::work_source source;
  /// An earlier list has given the pool work.
  bool has_work = false;
  /// The pool's command; the list command gets the same variables.
  config::command run;
  process::supervisor* children = nullptr;
  logger* log = nullptr;
  problem_board* problems = nullptr;
  const std::atomic<bool>* is_stopping = nullptr;
  /// Called in the actor's thread with each valid list.
  std::function<void(std::vector<std::string> work_ids)> on_list;
};

/// Runs the command that lists a pool's units of work: at once, at the
/// interval of the source, and on internal::wake. Retries soon after a failure.
/// Ends on an exit message.
caf::actor spawn_work_lister(caf::actor_system& sys, listing_options options);

} // namespace leasehold::app

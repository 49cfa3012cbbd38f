// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/scheduler_choice.hpp"

#include <string>

namespace leasehold::detail {

void pick_scheduler(caf::actor_system_config& cfg) {
  std::string root = LEASEHOLD_CAF_017 ? "" : "caf.";
  auto tuning
    = caf::get_if<caf::settings>(&cfg.content, root + "work-stealing");
  if (caf::get_if(&cfg.content, root + "scheduler.policy") != nullptr
      || (tuning && !tuning->empty()))
    return;
#if LEASEHOLD_CAF_017
  cfg.set("scheduler.policy", caf::atom("sharing"));
#else
  cfg.set("caf.scheduler.policy", "sharing");
#endif
}

} // namespace leasehold::detail

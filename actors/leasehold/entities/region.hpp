// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities.hpp"

#include <string>
#include <vector>

namespace leasehold::internal {

/// What the handles of entities need from a REGION.
struct region_facts {
  caf::strong_actor_ptr entity_router;
};

/// Implements region_actor, a process's access to the entities of one type. It
/// owns the HOST, the actor that runs such entities here, if there is one, and
/// ends after it. Requests are routed by a separate ENTITY_ROUTER actor, which
/// may outlive the region.
class region : public region_actor::base, public shares<const region_facts> {
public:
  /// If `options.shards` is 0, `options.type` is the work ID of a singleton.
  /// With `learns_shards`, the region learns the number of shards from the
  /// processes that hold them.
  region(caf::actor_config& cfg, entity_options options,
         bool learns_shards = false);

  const char* name() const override;

  /// Makes the handle of the entity `id`. `owner` refers to a `region`, which
  /// may have ended. If it is null, all requests fail.
  static caf::actor make_handle(caf::actor_system& sys,
                                const caf::strong_actor_ptr& owner,
                                std::string id, duration timeout);

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  void stop(stop_mode how);

  entity_options options_;
  watches watches_;
  slot_actor host_;
  stop_mode urgency_ = stop_mode::stop;
  caf::error exit_reason_;
  std::vector<caf::typed_response_promise<entities_stopped>> stop_calls_;
};

} // namespace leasehold::internal

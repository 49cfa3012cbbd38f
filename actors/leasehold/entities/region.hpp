// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities.hpp"

#include <string>
#include <vector>

namespace leasehold::internal {

/// See region_actor. Owns the HOST of this process, if there is one, and ends
/// after it. Its COURIER does the routing, and may go on.
class region : public region_actor::base {
public:
  /// With 0 shards, `type` is the work ID of a singleton.
  region(caf::actor_config& cfg, entity_options options);

  const char* name() const override;

  /// `owner` is the handle of a `region`, which may have ended. If it is null,
  /// all requests fail.
  static caf::actor make_handle(caf::actor_system& sys,
                                const caf::strong_actor_ptr& owner,
                                std::string id);

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  void stop(stop_mode how);

  entity_options options_;
  /// Any thread may read it.
  const caf::actor courier_;
  watches watches_;
  caf::actor host_;
  stop_mode urgency_ = stop_mode::stop;
  caf::error exit_reason_;
  std::vector<caf::typed_response_promise<entities_stopped>> stop_calls_;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace leasehold {

/// Spawns a FLEET, which pauses work, hands it over and finds holders. Pools do
/// not need one. `store_timeout` limits each call to the store, as in
/// lease_options. Fails with config_invalid.
spawned<fleet_actor> spawn_fleet(caf::actor_system& sys, backend_actor store,
                                 std::optional<duration> store_timeout = {});

/// Returns the FLEET `control` with the interface that triggers and resets
/// units.
/// @pre `control` is a result of spawn_fleet.
inline trigger_actor triggers_of(const fleet_actor& control) {
  return caf::actor_cast<trigger_actor>(control);
}

/// A watch from follow_holder. It keeps its FLEET and its receiver alive. It
/// lasts until `cancel` is called, its last copy is destroyed, or the receiver
/// ends.
class holder_watch {
public:
  /// Ends the watch: nothing is sent after this call has returned. Thread-safe,
  /// and may be repeated.
  void cancel() const;

  /// Starts a watch. Call follow_holder instead, which checks the receiver's
  /// type.
  static spawned<holder_watch> start(const fleet_actor& control,
                                     fleet::watch_holder request);

private:
  class subscription;

  std::shared_ptr<subscription> own_;
};

/// Sends `whom` the same messages as a fleet::watch_holder request would, but
/// `whom` may be typed, and the watch can be cancelled. The watch ends when the
/// result's last copy is destroyed. Fails with invalid_argument.
template <class Handle>
spawned<holder_watch> follow_holder(const fleet_actor& control,
                                    std::string work_id, const Handle& whom,
                                    duration poll = {}) {
  static_assert(
    detail::takes_message<std::remove_pointer_t<Handle>, fleet::holder_info>(),
    "follow_holder needs an actor whose interface has "
    "caf::result<void>(fleet::holder_info)");
  return holder_watch::start(
    control, {std::move(work_id), caf::actor_cast<caf::actor>(whom), poll});
}

} // namespace leasehold

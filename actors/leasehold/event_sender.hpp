// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/event_stream.hpp"
#include "leasehold/messages.hpp"

#include <memory>

namespace leasehold {

/// An observer of leases, pools, leaders and vacuums that sends what it sees to
/// an actor, as lease_event, slot_event, leader_event and sweep_event:
///
///     auto events = send_events_to(listener);
///     lease_options.observer = pool_options.observer = events;
///
/// Events of one source (a LEASE, its RENEWAL, a slot, a VACUUM) arrive in the
/// order in which they happened; the receiver may be remote.
///
/// Never blocks and never throws: if there is no memory for an event, it is
/// lost. A receiver that is slower than its sources has a growing mailbox.
///
/// It does not keep the receiver alive, so that the receiver may own what it
/// listens to; once it is gone, events are dropped. Thread-safe.
class event_sender final : public event_adapter {
public:
  explicit event_sender(const caf::actor& receiver);

private:
  void on_event(const event_view& x) override;

  caf::weak_actor_ptr receiver_;
};

/// An event_sender, ready to be assigned to all kinds of observer.
std::shared_ptr<event_sender> send_events_to(const caf::actor& receiver);

} // namespace leasehold

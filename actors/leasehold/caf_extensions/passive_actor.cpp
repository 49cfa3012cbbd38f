// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/passive_actor.hpp"

#include <utility>

namespace leasehold {

#if LEASEHOLD_CAF_017

namespace {

// Forwards delayed messages through a weak reference. CAF's clock holds a
// strong reference to its receiver, which would keep the real receiver alive.
class relay : public caf::monitorable_actor {
public:
  relay(caf::actor_config& cfg, caf::actor_addr to)
    : caf::monitorable_actor(cfg), to_(std::move(to)) {
    // nop
  }

  void enqueue(caf::mailbox_element_ptr what,
               caf::execution_unit* host) override {
    if (auto to = caf::actor_cast<caf::strong_actor_ptr>(to_))
      to->enqueue(std::move(what), host);
  }

private:
  caf::actor_addr to_;
};

} // namespace

caf::actor internal::reminder::make_relay(caf::actor_system& sys,
                                          caf::actor_addr to) {
  return internal::make_passive<relay, caf::actor>(sys, std::move(to));
}

#endif

} // namespace leasehold

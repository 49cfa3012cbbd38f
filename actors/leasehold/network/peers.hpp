// SPDX-License-Identifier: Apache-2.0
//
// Entities and singletons across processes:
//
//   peer_system sys;
//   lease_options me{.holder_id = "a"};
//   me.peers = *open_peers(sys, {.listen = "10.0.0.5:4801", .tls = files});
#pragma once

#include "leasehold/errors.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/network/options.hpp"
#include "leasehold/peers.hpp"

namespace leasehold {

/// Connects this process with others through the middleman of `sys`, which
/// trusts its peers: they can send anything to any actor that they know of.
/// Returns at once, and connects on demand. Fails with config_invalid, also if
/// it cannot listen. The result must not outlive `sys`.
spawned<peers_ptr> open_peers(caf::actor_system& sys,
                              peer_options options = {});

/// Adds CAF's middleman to a configuration.
void load_middleman(caf::actor_system_config& cfg);

namespace detail {

// A base class, so that it is built before the actor system.
template <class... Blocks>
struct peer_settings {
  peer_settings() {
    load_middleman(own_config);
  }

  config_base<caf::id_block::leasehold, Blocks...> own_config;
};

} // namespace detail

/// A lease_system with CAF's middleman.
template <class... Blocks>
class peer_system : private detail::peer_settings<Blocks...>,
                    public caf::actor_system {
public:
  peer_system() : caf::actor_system(this->own_config) {
    // nop
  }
};

} // namespace leasehold

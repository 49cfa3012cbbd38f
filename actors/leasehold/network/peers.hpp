// SPDX-License-Identifier: Apache-2.0
//
// Entities and singletons across processes:
//
//   peer_system sys;
//   lease_options me{.holder_id = "a"};
//   me.peers = *open_peers(sys, {.listen = "10.0.0.5:4801", .tls = files});
#pragma once

#include "leasehold/errors.hpp"
#include "leasehold/lease_system.hpp"
#include "leasehold/network/options.hpp"
#include "leasehold/peers.hpp"

namespace leasehold {

/// Connects this process with others through the middleman of `sys`, which
/// trusts its peers: they can send anything to any actor that they know of.
/// Returns at once, and connects on demand. Fails with config_invalid, also if
/// it cannot listen; the second code is `unavailable` if that failure may be
/// temporary. The result must not outlive `sys`.
spawned<peers_ptr> open_peers(caf::actor_system& sys,
                              peer_options options = {});

/// Adds CAF's middleman to a configuration.
void load_middleman(caf::actor_system_config& cfg);

/// A lease_system with CAF's middleman.
template <class... Blocks>
class peer_system : public lease_system<Blocks...> {
public:
  peer_system() : peer_system(0, nullptr) {
    // nop
  }

  peer_system(int argc, char** argv)
    : lease_system<Blocks...>(load_middleman, argc, argv) {
    // nop
  }
};

} // namespace leasehold

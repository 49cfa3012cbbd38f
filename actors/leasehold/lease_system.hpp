// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

namespace leasehold {

namespace detail {

// A base class, so that it is built before the actor system.
template <class... Blocks>
struct system_settings {
  config_base<caf::id_block::leasehold, Blocks...> own_config;
};

} // namespace detail

/// An actor system with CAF's defaults that knows our messages, and those of
/// your own type ID `Blocks`. For other settings, build a caf::actor_system
/// from a config_base<caf::id_block::leasehold>.
template <class... Blocks>
class lease_system : private detail::system_settings<Blocks...>,
                     public caf::actor_system {
public:
  lease_system() : caf::actor_system(this->own_config) {
    // nop
  }
};

} // namespace leasehold

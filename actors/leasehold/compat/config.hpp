// SPDX-License-Identifier: Apache-2.0
//
// Configuration of an actor system and registration of message types.
#pragma once

#include "leasehold/compat/version.hpp"

#include <string>
#include <vector>

namespace leasehold {

namespace detail {

// `cfg` is null on CAF 1.x, where registration is global.
template <class Block>
void register_types([[maybe_unused]] caf::actor_system_config* cfg) {
#if LEASEHOLD_CAF_017
  cfg->add_message_types<Block>();
#else
  caf::init_global_meta_objects<Block>();
#endif
}

// Registers the types of `Block`. That is slow to compile, so the
// specialization for leasehold's own block is defined in one source file.
template <class Block>
void register_messages(caf::actor_system_config* cfg) {
  register_types<Block>(cfg);
}

// Registers the types on CAF 1.x. It is a base class, so that it runs before
// the constructor of caf::actor_system_config.
template <class... Blocks>
struct type_setup {
  type_setup() {
#if !LEASEHOLD_CAF_017
    static const bool once = [] {
      caf::core::init_global_meta_objects();
#  ifdef LEASEHOLD_WITH_IO
      caf::io::middleman::init_global_meta_objects();
#  endif
      (register_messages<Blocks>(nullptr), ...);
      return true;
    }();
    (void)once;
#endif
  }
};

caf::error apply_settings(caf::actor_system_config& cfg,
                          const std::vector<std::string>& settings);

} // namespace detail

namespace internal {

/// Base for an application's config: registers the message types of `Blocks`.
template <class... Blocks>
class config_base : private detail::type_setup<Blocks...>,
                    public caf::actor_system_config {
public:
  config_base() {
#if LEASEHOLD_CAF_017
    (detail::register_messages<Blocks>(this), ...);
#endif
  }

  /// Applies KEY=VALUE settings under their CAF 1.x names, for example
  /// "caf.middleman.heartbeat-interval=1s". Reads no configuration file.
  caf::error apply(const std::vector<std::string>& settings) {
    return detail::apply_settings(*this, settings);
  }
};

} // namespace internal

} // namespace leasehold

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <string>
#include <vector>

namespace leasehold {

namespace detail {

/// Adds the option group `leasehold` to a configuration. leasehold reads that
/// group only from a configuration that derives from this class, since another
/// one may use the name for its own purposes.
struct lease_settings {
  explicit lease_settings(caf::config_option_set& options);
};

/// Parses the command line, and returns the arguments that follow the options.
/// Like CAF_MAIN, it exits after `--help` or a mistake.
std::vector<std::string> parse_or_exit(caf::actor_system_config& cfg, int argc,
                                       char** argv);

} // namespace detail

/// A configuration for CAF_MAIN, or the base class of your own. It registers
/// leasehold's message types, the types in your CAF type ID `Blocks`, and
/// options such as `--leasehold.ttl=5s`.
///
/// Options that are set override what the code gives to open_lease (with a
/// URL), open_peers, spawn_pool, spawn_runner, spawn_leader, spawn_entities and
/// reach. These fail with config_invalid if an option is wrong.
template <class... Blocks>
class lease_config
  : public internal::config_base<caf::id_block::leasehold, Blocks...>,
    public detail::lease_settings {
public:
  lease_config() : detail::lease_settings(this->custom_options_) {
    // nop
  }
};

} // namespace leasehold

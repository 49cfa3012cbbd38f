// SPDX-License-Identifier: Apache-2.0
//
// Options in CAF's configuration whose values leasehold reads itself.
#pragma once

#include "leasehold/compat/version.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::internal {

/// Makes an option that accepts any value, which leasehold then parses itself.
/// CAF's own option types would refuse a duration such as `2m`, and differ
/// between CAF's versions.
caf::config_option text_option(const std::string& group,
                               const std::string& name,
                               const std::string& about);

/// The options that are set in the section `group` of the configuration, each
/// with its value as text. The value is absent for a list or a dictionary.
std::map<std::string, std::optional<std::string>>
texts_in(const caf::actor_system_config& cfg, const std::string& group);

/// Whether `cfg.parse` has printed the help or the configuration, as the
/// command line has asked.
bool has_printed_help(const caf::actor_system_config& cfg);

/// The help for `options` if `--help` was given, since CAF 0.17 leaves them
/// out. Otherwise empty.
std::string missing_help(const caf::actor_system_config& cfg,
                         const caf::config_option_set& options);

/// The command-line arguments that follow the options.
std::vector<std::string> remainder_of(const caf::actor_system_config& cfg);

} // namespace leasehold::internal

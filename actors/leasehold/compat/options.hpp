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

/// An option that takes any value. CAF's own types would refuse `2m`, and
/// differ between its versions.
caf::config_option text_option(const std::string& group,
                               const std::string& name,
                               const std::string& about);

/// All that is set in a group, as people write it. Lists and dictionaries have
/// no text.
std::map<std::string, std::optional<std::string>>
texts_in(const caf::actor_system_config& cfg, const std::string& group);

/// Whether `parse` has printed the help or the configuration.
bool has_printed_help(const caf::actor_system_config& cfg);

/// What `--help`, if it was given, has left out of `options`.
std::string missing_help(const caf::actor_system_config& cfg,
                         const caf::config_option_set& options);

/// The arguments behind the options.
std::vector<std::string> remainder_of(const caf::actor_system_config& cfg);

} // namespace leasehold::internal

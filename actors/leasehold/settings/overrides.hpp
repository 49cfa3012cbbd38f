// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/duration.hpp"
#include "leasehold/failure.hpp"

#include <initializer_list>
#include <optional>
#include <string>
#include <variant>

namespace leasehold::internal {

/// An option of the configuration group `leasehold`, and the field that it
/// overrides.
struct override_of {
  const char* name;
  std::variant<std::string*, duration*, std::optional<duration>*, bool*> field;
};

/// Sets the fields whose options are set, if `sys` has a lease_config. Fails
/// with config_invalid if any option of the group is wrong.
caf::error apply_overrides(const caf::actor_system& sys,
                           std::initializer_list<override_of> fields);

/// Fails for the first invalid option in the configuration group `leasehold`.
fallible<> check_settings(const caf::actor_system_config& cfg);

/// Explains why CAF has refused `--leasehold.NAME`: the option is unknown, or
/// has no value.
std::string option_problem(const std::string& name);

} // namespace leasehold::internal

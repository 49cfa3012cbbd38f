// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/support/enum_names.hpp"

#include <optional>

namespace leasehold::internal {

/// The policy with this name, or nothing for an unknown name.
inline std::optional<backend::schema_policy>
schema_named(std::string_view name) {
  constexpr enum_names<3> names{"schema_policy", {"check", "apply", "off"}};
  backend::schema_policy x{};
  return names.from_string(name, x) ? std::optional{x} : std::nullopt;
}

} // namespace leasehold::internal

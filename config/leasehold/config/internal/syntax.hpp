// SPDX-License-Identifier: Apache-2.0
//
// From the bytes of a file to YAML nodes.
#pragma once

#include "leasehold/config/internal/document.hpp"

#include <yaml-cpp/yaml.h>

#include <optional>
#include <string_view>

namespace leasehold::config::internal {

inline position position_of(const YAML::Mark& mark) {
  return {mark.line + 1, mark.column + 1};
}

inline position position_of(const YAML::Node& node) {
  return position_of(node.Mark());
}

/// Parses the bytes of a file. If it is empty or not YAML, reports an error and
/// returns nothing.
std::optional<YAML::Node> parse_yaml(std::string_view bytes,
                                     diagnostics& report);

} // namespace leasehold::config::internal

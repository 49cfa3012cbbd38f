// SPDX-License-Identifier: Apache-2.0
//
// From a YAML node to the typed value of one option.
#pragma once

#include "leasehold/config/internal/document.hpp"

#include <yaml-cpp/yaml.h>

#include <set>
#include <string>
#include <string_view>

namespace leasehold::config::internal {

/// Names the kind of a YAML node for a message, such as "a list".
std::string_view describe(const YAML::Node& node);

/// The value of an option that is neither a list nor a map, or `invalid` with
/// the reason. A signal becomes its number, an output file "file:PATH".
value parse_scalar(const option& decl, std::string text);

/// Reads any option and reports its errors. Expands `${NAME}`, and adds the
/// names that the store's settings use to `store_variables`.
entry read_value(const YAML::Node& node, const option& decl,
                 const environment& env, diagnostics& report,
                 std::set<std::string>& store_variables);

} // namespace leasehold::config::internal

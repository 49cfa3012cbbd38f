// SPDX-License-Identifier: Apache-2.0
//
// From the bytes of a file to YAML nodes.
#pragma once

#include "leasehold/config/internal/document.hpp"

#include <yaml-cpp/yaml.h>

#include <optional>
#include <string>
#include <string_view>

namespace leasehold::config::internal {

inline position position_of(const YAML::Mark& mark) {
  return {mark.line + 1, mark.column + 1};
}

inline position position_of(const YAML::Node& node) {
  return position_of(node.Mark());
}

/// Undoes what copying from a web page or a chat does to a file: Markdown
/// fences, no-break spaces, curly quotes. Line numbers do not change.
std::string clean_pasted_text(std::string_view text, diagnostics& report);

/// Parses the text. If it is empty or not YAML, reports an error and returns
/// nothing. The error shows the corrected line, if one can be found.
std::optional<YAML::Node> parse_yaml(const std::string& text,
                                     diagnostics& report);

} // namespace leasehold::config::internal

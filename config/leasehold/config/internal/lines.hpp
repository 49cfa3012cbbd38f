// SPDX-License-Identifier: Apache-2.0
//
// Single lines of YAML that may not parse: how to repair them, and how to
// quote them in a message.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::config::internal {

inline constexpr std::array<std::string_view, 4> curly_quotes{"“", "”", "„",
                                                              "‟"};

std::size_t indent_of(std::string_view line);

/// Where the first key of a line starts, after any list dashes.
std::size_t key_start(std::string_view line);

/// A line without its indentation, and without its value if that may be secret.
std::string redacted(std::string_view line);

/// The last part of a message: "write: " and the redacted line.
std::string suggest_line(std::string_view line);

/// A guess at the intended line. It may equal the original.
struct repair {
  std::string line;
  std::string reason;
};

using repairs = std::vector<repair>;

using repair_rule = repairs (*)(const std::string& line);

/// One rule for each common syntax error, the most specific first. A rule
/// returns its guesses at the intended line.
extern const std::array<repair_rule, 13> repair_rules;

/// Guesses that a value in the line lacks quotes. This rule is tried after
/// `repair_rules`, since quotes make almost any line parse.
repairs quote_values(const std::string& line);

} // namespace leasehold::config::internal

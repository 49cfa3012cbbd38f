// SPDX-License-Identifier: Apache-2.0
//
// Quotes single lines of YAML, which may not parse, in a message.
#pragma once

#include <string>
#include <string_view>

namespace leasehold::config::internal {

/// A line without its indentation, and without its value if that may be secret.
std::string redacted(std::string_view line);

/// As `redacted`, for any line of a file. Unless it starts with one of our
/// keys, it may set a variable or continue a secret, and has no value either.
std::string redacted_line(std::string_view line);

/// The last part of a message: "write: " and the redacted line.
std::string suggest_line(std::string_view line);

} // namespace leasehold::config::internal

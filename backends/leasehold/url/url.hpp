// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/failure.hpp"
#include "leasehold/support/text.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold::internal {

/// The parts of a store URL, percent-decoded but for the hosts.
struct url {
  /// In lower case, and the main one for an alias.
  std::string scheme;

  /// Whether the scheme is followed by `//`.
  bool has_authority = false;

  std::optional<std::string> user;
  std::optional<std::string> password;

  /// `host`, `host:port`, `[::1]:port`, or several of them with commas.
  std::string hosts;

  /// With its leading slash, if it has one.
  std::string path;

  /// The path with its escapes, which mark a character as meant.
  std::string encoded_path;

  std::vector<std::pair<std::string, std::string>> query;
};

/// What is wrong with a URL whose scheme is missing or unknown, and the right
/// line if that can be told. Holds no password.
std::string explain_scheme(std::string_view text);

/// The scheme as `parse_url` reads it, even if the rest is malformed; empty if
/// there is none.
std::string url_scheme(std::string_view text);

/// Takes a URL apart. Blanks around it are ignored, and `~/` in the path of a
/// SQLite file is the home folder. A failure continues a sentence about the
/// URL, and holds no password.
fallible<url> parse_url(std::string_view text);

/// The reverse of `parse_url`, with any password. It uses `encoded_path`.
std::string format_url(const url& x);

} // namespace leasehold::internal

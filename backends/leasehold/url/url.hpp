// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/text.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold::internal {

/// The parts of a store URL, percent-decoded but for the hosts.
struct url {
  std::string scheme;

  /// Whether the scheme is followed by `//`.
  bool has_authority = false;

  std::optional<std::string> user;
  std::optional<std::string> password;

  /// `host`, `host:port`, `[::1]:port`, or several of them with commas.
  std::string hosts;

  /// With its leading slash, if it has one.
  std::string path;

  std::vector<std::pair<std::string, std::string>> query;
};

/// A URL as it was meant: without blanks, line ends and quotes around it, the
/// scheme in lower case and under its usual name, `~/` replaced by the home
/// folder where a file is named. Everything else is left as it is.
std::string tidy_url(std::string_view text);

/// The URL of a file of SQLite.
struct corrected_url {
  std::string url;

  /// Whether what was given can mean nothing else.
  bool is_certain = true;
};

/// A tidy URL of SQLite without what is hardly a part of the file's name, such
/// as a semicolon at its end. What is percent-encoded is meant.
corrected_url strip_typos(std::string_view url);

/// What is wrong with a URL whose scheme is missing or unknown, and the right
/// line if that can be told. Holds no password.
std::string explain_scheme(std::string_view text);

/// Everything up to the first colon if that can be a scheme, in lower case;
/// else empty.
std::string url_scheme(std::string_view text);

/// Takes a URL apart. On failure returns nothing and sets `problem` to a
/// sentence that holds no part of the URL behind the scheme.
std::optional<url> parse_url(std::string_view text, std::string& problem);

} // namespace leasehold::internal

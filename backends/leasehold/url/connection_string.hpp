// SPDX-License-Identifier: Apache-2.0
//
// URLs of the form soci:BACKEND://KEY=VALUE KEY='VALUE'. The backend stands in
// `hosts`, and the words in `query`, where a word without a key has an empty
// one.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/url/url.hpp"

namespace leasehold::internal {

/// Reads what follows "soci:", as `parse_url` does. Values keep their quotes.
std::optional<url> parse_connection_string(std::string_view text,
                                           std::string& problem);

/// The words for the backend, with `who` in place of the URL's own login.
std::string connection_string(url x, const backend::credentials& who);

/// The URL for messages. It shows only values that are known to be no secrets.
std::string shown_connection_string(url x);

} // namespace leasehold::internal

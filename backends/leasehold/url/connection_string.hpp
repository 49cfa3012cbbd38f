// SPDX-License-Identifier: Apache-2.0
//
// Parses URLs of the form soci:BACKEND://KEY=VALUE KEY='VALUE'. The backend is
// stored in `url::hosts`, and the pairs in `url::query`. A word without a key
// gets an empty key.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/url/url.hpp"

namespace leasehold::internal {

/// Reads what follows "soci:", as `parse_url` does. Values keep their quotes.
fallible<url> parse_connection_string(std::string_view text);

/// The reverse of `parse_connection_string`, with "soci:".
std::string format_connection_string(url x);

/// The connection string to pass to the backend, with `who` instead of the
/// URL's own login.
std::string connection_string(url x, const backend::credentials& who);

/// Returns the URL as messages show it. Every value that may be a secret is
/// replaced by ***.
std::string shown_connection_string(url x);

} // namespace leasehold::internal

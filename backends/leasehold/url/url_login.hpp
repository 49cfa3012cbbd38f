// SPDX-License-Identifier: Apache-2.0
//
// The parts of a store URL that say who logs in, and where.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/url/url.hpp"

namespace leasehold::internal {

/// The parts of a URL as people write it; all empty if it is malformed.
url parts_of(std::string_view text);

/// The last value of a parameter.
std::optional<std::string> parameter_of(const url& x, std::string_view key);

/// From before the host, or from libpq's parameters, which win.
backend::credentials credentials_of(const url& x);

/// Whether the store is a server that one logs in to.
bool takes_password(const url& x);

/// Whether the URL has a password, or a file for one.
bool names_password(const url& x);

/// Whether a password that is meant for one may be sent to the other.
bool is_same_server(const url& x, const url& y);

/// Whether they differ in nothing but the user and the password.
bool is_same_but_for_login(url x, url y);

/// The text of a file with a URL, without comment lines and blank ones.
std::string url_in(std::string text);

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// The parts of a store URL that say who logs in, and where.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/url/url.hpp"

namespace leasehold::internal {

/// Parses a URL. All parts are empty if it is malformed.
url parts_of(std::string_view text);

/// The last value of a parameter.
std::optional<std::string> parameter_of(const url& x, std::string_view key);

/// The user and the password of a URL. libpq's parameters `user` and `password`
/// override those before the host.
backend::credentials credentials_of(const url& x);

/// Whether the store is a server that one logs in to.
bool takes_password(const url& x);

/// Whether the URL has a password, or a file for one.
bool names_password(const url& x);

/// Whether the URL must not be shown. That includes a malformed one.
bool may_have_secret(const url& x);

/// Whether two URLs name the same server, so that a password for one may be
/// sent to the other.
bool is_same_server(const url& x, const url& y);

/// Whether two URLs differ in nothing but the user and the password.
bool is_same_but_for_login(url x, url y);

/// Makes the relative paths in a store URL start at `directory`. The files that
/// the client libraries of PostgreSQL and MySQL read count only `with_theirs`.
/// A malformed URL stays as it is.
std::string with_absolute_paths(const std::string& given,
                                const std::string& directory, bool with_theirs);

/// Returns the only line of a file that is neither blank nor a comment.
/// @throws std::runtime_error that starts with `origin`.
std::string url_in(const std::string& origin, std::string text);

} // namespace leasehold::internal

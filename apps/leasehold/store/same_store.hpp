// SPDX-License-Identifier: Apache-2.0
//
// Decides whether two URLs lead to the same leases.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/failure.hpp"

#include <string>

namespace leasehold::app {

/// Whether two URLs are spellings of one, or differ only in their passwords.
bool is_same_url(const std::string& x, const std::string& y);

/// Compares SQLite files, and otherwise the identities of the stores. It writes
/// to `other` only if `first` has no identity and takes none. Returns whether
/// they are the same, or why that is unknown.
internal::fallible<bool> compare_stores(const backend::store_source& first,
                                        const backend::store_source& other);

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
//
// Decides whether two URLs lead to the same leases.
#pragma once

#include "leasehold/backend/open.hpp"

#include <string>

namespace leasehold::app {

struct store_comparison {
  bool is_same = false;

  /// Why that is unknown.
  backend::failure why = {};
};

/// Whether two URLs are spellings of one, or differ only in their passwords.
bool is_same_url(const std::string& x, const std::string& y);

/// Compares SQLite files, and otherwise the identities of the stores. It writes
/// to `other` only if `first` has no identity and takes none.
store_comparison compare_stores(const backend::store_source& first,
                                const backend::store_source& other);

} // namespace leasehold::app

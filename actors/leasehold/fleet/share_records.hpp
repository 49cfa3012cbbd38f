// SPDX-License-Identifier: Apache-2.0
//
// What the records of a shared lock say (ADR 99).
#pragma once

#include "leasehold/backend/catalogue.hpp"

#include <vector>

namespace leasehold::internal {

/// Selects the marks of a lock, as one page.
backend::list_query share_query(std::string_view name);

/// What one list shows under one token of a lock.
struct share_view {
  /// The reading marks that are held.
  std::vector<const backend::row*> readers;
  /// There is a reading mark, held or lapsed.
  bool has_had_reader = false;
  /// There is a closing mark, held or lapsed.
  bool is_closing = false;
  /// The page is not full, so it shows all marks.
  bool is_whole = false;
};

/// A mark counts as held unless it had lapsed at the store's time `at_us`.
share_view view_of_share(const backend::listing& got, std::string_view name,
                         std::int64_t number, std::int64_t at_us);

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// What the records of a shared lock say (ADR 99).
#pragma once

#include "leasehold/backend/catalogue.hpp"

#include <vector>

namespace leasehold::internal {

/// Selects the beacons of a lock, as one page.
backend::list_query beacon_query(std::string_view name);

/// What one list shows under one token of a lock.
struct beacon_view {
  /// The reading beacons that are held.
  std::vector<const backend::row*> readers;
  /// There is a reading beacon, held or lapsed.
  bool has_had_reader = false;
  /// There is a closing beacon, held or lapsed.
  bool is_closing = false;
  /// The page is not full, so it shows all beacons.
  bool is_whole = false;
};

/// A beacon counts as held unless it had lapsed at the store's time `at_us`.
beacon_view view_of_beacons(const backend::listing& got, std::string_view name,
                            std::int64_t number, std::int64_t at_us);

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

/// A record, and the store's time when it was read.
struct seen_row {
  backend::row row;
  std::int64_t at_us = 0;
};

/// Compresses rows by storing only how each differs from the one before. A row
/// takes about 30 bytes if the rows are sorted. States and histories are left
/// out.
std::string pack_rows(std::span<const seen_row> rows);

/// Decodes the result of `pack_rows`, and appends the rows to `to`.
void unpack_rows(std::string_view packed, std::vector<seen_row>& to);

} // namespace leasehold::app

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

/// Keeps of each row how it differs from the one before: about 30 bytes if they
/// are in order. Leaves out states and histories.
std::string pack_rows(std::span<const seen_row> rows);

/// Appends to `to` what `pack_rows` was given.
void unpack_rows(std::string_view packed, std::vector<seen_row>& to);

} // namespace leasehold::app

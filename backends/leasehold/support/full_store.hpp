// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

namespace leasehold::internal {

/// Whether the text of an outage says that the store has no room left. That
/// will not pass by itself, so work should hear of it at once.
inline bool says_store_is_full(std::string_view detail) noexcept {
  for (auto* text : {" is full", "No space left", "OOM "})
    if (detail.find(text) != detail.npos)
      return true;
  return false;
}

} // namespace leasehold::internal

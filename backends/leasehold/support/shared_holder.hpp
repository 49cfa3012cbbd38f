// SPDX-License-Identifier: Apache-2.0
//
// The holder IDs under which readers, or the holders of places, keep the record
// of their name together.
#pragma once

#include <string>
#include <string_view>

namespace leasehold::internal {

inline constexpr std::string_view shared_suffix = " (shared)";
inline constexpr std::string_view places_suffix = " (places)";

inline std::string as_shared_holder(std::string holder_id) {
  return holder_id.append(shared_suffix);
}

inline bool is_shared_holder(std::string_view holder_id) noexcept {
  return holder_id.ends_with(shared_suffix);
}

/// Whether the holder stands for readers or for places.
inline bool is_joint_holder(std::string_view holder_id) noexcept {
  return is_shared_holder(holder_id) || holder_id.ends_with(places_suffix);
}

} // namespace leasehold::internal

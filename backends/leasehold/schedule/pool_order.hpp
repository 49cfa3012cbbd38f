// SPDX-License-Identifier: Apache-2.0
//
// Finds the pools of one process that would wait for each other for ever.
#pragma once

#include "leasehold/identifier.hpp"

#include <algorithm>
#include <span>
#include <string>

namespace leasehold::internal {

struct ordered_pool {
  std::string name;
  /// Empty if the pool runs after no other.
  std::string after;
  bool has_schedule = false;
  /// Its units can retire.
  bool may_end = false;
};

/// Why `x`, which is among `all`, cannot run after the pool that it names;
/// empty if it can, or if that depends on another process. `advice` says how to
/// give a pool due times or an end.
inline std::string order_problem(std::span<const ordered_pool> all,
                                 const ordered_pool& x,
                                 std::string_view advice) {
  auto before = [all](const ordered_pool& pool) -> const ordered_pool* {
    auto pos = std::ranges::find(all, pool.after, &ordered_pool::name);
    return pool.after.empty() || pos == all.end() ? nullptr : &*pos;
  };
  const auto* followed = before(x);
  if (followed == nullptr)
    return {};
  auto chain = "pool " + printable(x.name) + " runs after ";
  auto may_have_times = false;
  const auto* at = followed;
  for (std::size_t i = 0; at != nullptr && i < all.size(); ++i) {
    chain += (i == 0 ? "" : ", which runs after ") + printable(at->name);
    if (at->name == x.name)
      return chain + ", so nothing would start; remove one `after`";
    const auto* next = before(*at);
    may_have_times = may_have_times || at->has_schedule
                     || (next == nullptr && !at->after.empty());
    at = next;
  }
  if (may_have_times || followed->may_end || at != nullptr)
    return {};
  return "pool " + printable(x.name) + " runs after " + printable(x.after)
         + ", which has neither due times nor an end; " + std::string{advice};
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// The work IDs of a pool, short enough for a member's record. With them, those
// who watch can name a unit that has never had a lease.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::fleet {

inline constexpr std::size_t max_roster_bytes = 2500;

struct roster {
  std::vector<std::string> work_ids;

  /// False if some did not fit.
  bool is_complete = true;
};

/// Names that differ only in a number that counts up take the room of one.
std::string encode_roster(const std::vector<std::string_view>& work_ids);

/// At most `most` names.
roster decode_roster(std::string_view text, std::size_t most);

} // namespace leasehold::fleet

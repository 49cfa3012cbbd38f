// SPDX-License-Identifier: Apache-2.0
//
// The work IDs of a pool, short enough for a member's record. With them,
// viewers can name a unit that has never had a lease.
#pragma once

#include <cstddef>
#include <functional>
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

/// Names that differ only in a consecutive number are stored as a range.
std::string encode_roster(const std::vector<std::string_view>& work_ids);

/// At most `most` names.
roster decode_roster(std::string_view text, std::size_t most);

bool is_in_roster(std::string_view text, std::string_view work_id);

/// Whether it has all names of its pool.
bool is_whole_roster(std::string_view text);

/// Whether `allows` holds for each name, however many there are. If it holds
/// for some text, it must also hold for every text with that prefix.
bool all_in_roster(std::string_view text,
                   const std::function<bool(std::string_view)>& allows);

} // namespace leasehold::fleet

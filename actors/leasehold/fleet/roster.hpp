// SPDX-License-Identifier: Apache-2.0
//
// A roster is the list of a pool's work IDs, encoded to fit into a member
// record. With it, the commands that show the fleet can name a unit that has
// never had a lease.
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

  /// False if some work IDs did not fit.
  bool is_complete = true;
};

/// Names that differ only in a consecutive number are stored as a range.
std::string encode_roster(const std::vector<std::string_view>& work_ids);

/// Decodes up to `most` work IDs.
roster decode_roster(std::string_view text, std::size_t most);

bool is_in_roster(std::string_view text, std::string_view work_id);

/// Whether the roster names all units of its pool.
bool is_whole_roster(std::string_view text);

/// Whether `allows` is true for each work ID in the roster. Large ranges are
/// checked by their common prefixes, so if `allows` is true for some text, it
/// must also be true for every text that begins with it.
bool all_in_roster(std::string_view text,
                   const std::function<bool(std::string_view)>& allows);

} // namespace leasehold::fleet

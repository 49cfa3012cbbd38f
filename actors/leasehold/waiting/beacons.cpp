// SPDX-License-Identifier: Apache-2.0
#include "leasehold/waiting/beacons.hpp"

#include "leasehold/fleet/records.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

constexpr std::uint32_t beacon_page_rows = 1000;

} // namespace

backend::list_query beacon_query(std::string_view name) {
  return {.prefix = fleet::beacon_prefix(name), .limit = beacon_page_rows};
}

beacon_view view_of_beacons(const backend::listing& got, std::string_view name,
                            std::int64_t number, std::int64_t at_us) {
  beacon_view result;
  auto prefix = fleet::beacon_prefix(name);
  result.is_whole
    = std::ranges::count_if(
        got.rows, [&prefix](auto& x) { return x.work_id.starts_with(prefix); })
      < std::ptrdiff_t{beacon_page_rows};
  for (const auto& x : got.rows) {
    auto beacon = fleet::beacon_in(x.work_id);
    if (beacon.number == 0 || beacon.number != number || beacon.lock != name)
      continue;
    auto is_closing = beacon.kind == fleet::beacon_kind::closing;
    (is_closing ? result.is_closing : result.has_had_reader) = true;
    if (!is_closing && fleet::is_held(x, at_us))
      result.readers.push_back(&x);
  }
  return result;
}

} // namespace leasehold::internal

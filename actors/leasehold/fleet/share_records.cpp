// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/share_records.hpp"

#include "leasehold/fleet/records.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

constexpr std::uint32_t share_page_rows = 1000;

} // namespace

backend::list_query share_query(std::string_view name) {
  return {.prefix = fleet::share_prefix(name), .limit = share_page_rows};
}

share_view view_of_share(const backend::listing& got, std::string_view name,
                         std::int64_t number, std::int64_t at_us) {
  share_view result;
  auto prefix = fleet::share_prefix(name);
  result.is_whole
    = std::ranges::count_if(
        got.rows, [&prefix](auto& x) { return x.work_id.starts_with(prefix); })
      < std::ptrdiff_t{share_page_rows};
  for (const auto& x : got.rows) {
    auto mark = fleet::mark_in(x.work_id);
    if (mark.number == 0 || mark.number != number || mark.lock != name)
      continue;
    auto is_closing = mark.kind == fleet::mark_kind::closing;
    (is_closing ? result.is_closing : result.has_had_reader) = true;
    if (!is_closing && fleet::is_held(x, at_us))
      result.readers.push_back(&x);
  }
  return result;
}

} // namespace leasehold::internal

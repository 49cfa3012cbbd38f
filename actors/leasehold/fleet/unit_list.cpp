// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/unit_list.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/identifier.hpp"

#include <algorithm>
#include <cstdint>
#include <ranges>
#include <utility>
#include <vector>

namespace leasehold::fleet {

backend::listing list_without_entities(
  backend::list_query query,
  const std::function<backend::listing(const backend::list_query&)>& list) {
  if (!query.work_id.empty()
      || query.prefix.starts_with(internal::entity_prefix))
    return list(query);
  auto is_entity
    = [](const backend::row& x) { return is_entity_record(x.work_id); };
  std::vector<backend::row> before;
  for (;;) {
    auto page = list(query);
    if (page.code != ec::none)
      return page;
    auto is_full = query.limit != 0 && page.rows.size() == query.limit;
    if (is_full)
      query.after = std::max(page.rows.back().work_id, cursor_after_entities());
    auto dropped = std::erase_if(page.rows, is_entity);
    page.rows.insert_range(page.rows.begin(), std::views::as_rvalue(before));
    if (!is_full || dropped == 0)
      return page;
    before = std::move(page.rows);
    query.limit = static_cast<std::uint32_t>(dropped);
  }
}

backend::listing list_without_entities(backend::store& from,
                                       const backend::list_query& query) {
  return list_without_entities(
    query, [&from](const backend::list_query& x) { return from.list(x); });
}

} // namespace leasehold::fleet

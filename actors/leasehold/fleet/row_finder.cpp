// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/row_finder.hpp"

#include "leasehold/support/text.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

row_finder::row_finder(std::vector<std::string> work_ids)
  : ids_(std::move(work_ids)) {
  std::ranges::sort(ids_);
}

backend::list_query row_finder::query(backend::list_query parts) const {
  auto result = std::move(parts);
  result.limit = page_rows;
  auto& first = ids_[next_];
  if (next_ + 1 == ids_.size()) {
    result.work_id = first;
    return result;
  }
  auto common = std::ranges::mismatch(first, ids_.back()).in1 - first.begin();
  result.prefix
    = internal::utf8_prefix(first, static_cast<std::size_t>(common));
  result.after = std::max<std::string_view>(
    cursor_, internal::utf8_prefix(first, first.size() - 1));
  return result;
}

void row_finder::take(const backend::listing& page, const on_row& found) {
  for (auto& x : page.rows)
    for (; !done() && ids_[next_] <= x.work_id; ++next_)
      found(ids_[next_], ids_[next_] == x.work_id ? &x : nullptr);
  if (page.rows.size() >= page_rows && page.rows.back().work_id > cursor_)
    cursor_ = page.rows.back().work_id;
  else
    for (; !done(); ++next_)
      found(ids_[next_], nullptr);
}

void find_rows(port& io, row_finder finder, const backend::list_query& parts,
               on_row_of_page found, std::function<void()> then) {
  if (finder.done())
    return then();
  auto query = finder.query(parts);
  io.list(std::move(query), [&io, finder = std::move(finder), parts,
                             found = std::move(found),
                             then = std::move(then)](auto& page) mutable {
    finder.take(page, [&](auto& id, auto* x) { found(id, x, page); });
    find_rows(io, std::move(finder), parts, std::move(found), std::move(then));
  });
}

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/each/done_lines.hpp"

#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/unit/done.hpp"

#include <memory>
#include <utility>

namespace leasehold::app {

namespace {

struct done_search {
  fleet::row_finder finder;
  std::optional<internal::store_time> due;
  page_reader read;
  std::function<void(const work_id_set&)> then;
  work_id_set done = {};

  bool is_done(const backend::row& record, std::int64_t now_us) const {
    if (record.exit == exit_mode::retired)
      return true;
    if (!due)
      return record.details.success_began_us != 0;
    return internal::is_done(
      internal::past_of(record, internal::to_time(now_us)), *due);
  }
};

void search_next_page(const std::shared_ptr<done_search>& x) {
  if (x->finder.done())
    return x->then(x->done);
  auto query = x->finder.query(
    {.with_details = true, .with_history = x->due.has_value()});
  x->read(std::move(query), [x](const backend::listing& page) {
    if (page.code != ec::none)
      return x->then(x->done);
    x->finder.take(page, [&](const std::string& id, const backend::row* row) {
      if (row != nullptr && x->is_done(*row, page.now_us))
        x->done.insert(id);
    });
    search_next_page(x);
  });
}

} // namespace

void find_done(std::vector<std::string> work_ids,
               std::optional<internal::store_time> due, page_reader read,
               std::function<void(const work_id_set&)> then) {
  search_next_page(std::make_shared<done_search>(
    done_search{fleet::row_finder{std::move(work_ids)}, due, std::move(read),
                std::move(then)}));
}

} // namespace leasehold::app

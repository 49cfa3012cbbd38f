// SPDX-License-Identifier: Apache-2.0
#include "leasehold/each/done_lines.hpp"

#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/unit/done.hpp"

#include <unordered_set>

namespace leasehold::app {

namespace {

bool has_succeeded_for(std::int64_t due_us, const backend::row& record,
                       std::int64_t now_us) {
  if (due_us == 0)
    return record.details.success_began_us != 0;
  return internal::is_done(internal::past_of(record, internal::to_time(now_us)),
                           internal::to_time(due_us));
}

} // namespace

void remove_done(std::vector<std::string>& work_ids, std::int64_t due_us,
                 backend::store& from) {
  std::unordered_set<std::string> done;
  for (fleet::row_finder finder{work_ids}; !finder.done();) {
    auto page = from.list(
      finder.query({.with_details = true, .with_history = due_us != 0}));
    if (page.code != ec::none)
      break;
    finder.take(page, [&](const std::string& id, const backend::row* record) {
      if (record != nullptr && has_succeeded_for(due_us, *record, page.now_us))
        done.insert(id);
    });
  }
  std::erase_if(work_ids, [&done](auto& id) { return done.contains(id); });
}

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/list_audit.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/support/default_holder.hpp"
#include "leasehold/unit/removal.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

namespace {

// The pages are small, because each row comes with its history, which may be
// long.
constexpr std::uint32_t audit_page_rows = 256;

} // namespace

list_audit::list_audit(member self) : self_(std::move(self)) {
  // nop
}

backend::list_query list_audit::query() const {
  return {.after = cursor_,
          .limit = audit_page_rows,
          .with_details = true,
          .with_history = true};
}

std::vector<std::string>
list_audit::take(const backend::listing& page,
                 const std::function<bool(const std::string&)>& is_listed) {
  std::vector<std::string> marked;
  auto now = internal::to_time(page.now_us);
  for (const auto& x : page.rows) {
    if (is_listed(x.work_id)) {
      take_own(x, page.now_us);
      if (internal::list_status_needs_update(x, now, false))
        marked.push_back(x.work_id);
    } else if (x.exit != exit_mode::retired) {
      auto found = internal::list_status_of(x, now);
      if (found.pool != self_.pool || found.list == 0 || found.is_removed)
        continue;
      for (auto& entry : internal::entries_of(x, page.now_us))
        note_use(entry);
      dropped_units_.push_back({x.work_id, found.list, found.holder_id});
    }
  }
  is_done_ = page.rows.size() < audit_page_rows;
  if (!is_done_)
    cursor_ = page.rows.back().work_id;
  if (is_entity_record(cursor_))
    cursor_ = std::max(cursor_, cursor_after_entities());
  return marked;
}

void list_audit::note_use(const run_record& x) {
  machines_[x.note.list].emplace(internal::machine_of(x.holder_id));
  auto& span = spans_.try_emplace(x.note.list, x.began_us, 0).first->second;
  span = {std::min(span.first, x.began_us), std::max(span.second, x.seen_us)};
}

void list_audit::take_own(const backend::row& record, std::int64_t now_us) {
  for (auto& x : internal::entries_of(record, now_us)) {
    // A history has its times in milliseconds.
    if (x.note.list == 0 || x.note.pool != self_.pool
        || x.began_us / 1000 >= self_.started_us / 1000)
      continue;
    predecessors_.insert(x.note.list);
    note_use(x);
    if (x.holder_id == self_.holder_id)
      own_last_ = std::max(own_last_, {x.began_us, x.note.list});
  }
}

/// Whether this member's list of units is the successor of the list that had
/// `x`, so that `x` was removed on purpose. If not, `x` belongs to members with
/// a different list, even if they no longer run.
bool list_audit::is_replaced(const dropped_unit& x) const {
  if (x.holder_id == self_.holder_id)
    return true;
  // The return of a list may be a rollback, or the restart of one of several
  // lists. Only a holder that has had the other list can tell.
  if (x.list == self_.list || predecessors_.contains(self_.list))
    return x.list != self_.list && x.list == own_last_.second;
  if (predecessors_.contains(x.list))
    return true;
  // The lists have run no unit in common. The new one replaces that of its
  // machine, unless their units have run side by side.
  return internal::machine_of(x.holder_id)
           == internal::machine_of(self_.holder_id)
         && std::ranges::none_of(predecessors_, [&](auto list) {
              return spans_.at(list).first < spans_.at(x.list).second
                     && spans_.at(x.list).first < spans_.at(list).second;
            });
}

std::vector<list_audit::dropped_unit> list_audit::take_dropped_units() {
  std::erase_if(dropped_units_,
                [this](const dropped_unit& x) { return !is_replaced(x); });
  return std::exchange(dropped_units_, {});
}

} // namespace leasehold::fleet

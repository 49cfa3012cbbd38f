// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/view.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/fleet/wishes.hpp"
#include "leasehold/support/enum_names.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

LEASEHOLD_ENUM_NAMES(wish_kind, "pause", "handover", "drain", "trigger")

std::string describe(const wish& x) {
  auto text = internal::enum_names<4>{"wish_kind",
                                      {"paused", "being handed over", "drained",
                                       "triggered"}}
                .to_string(x.kind);
  if (!x.by.empty())
    text += " by " + internal::printable(x.by);
  text += " since " + internal::rfc3339(x.since_us);
  if (x.until_us != 0 && x.kind != wish_kind::handover
      && x.kind != wish_kind::trigger)
    text += " until " + internal::rfc3339(x.until_us);
  if (!x.reason.empty())
    text += ": " + internal::printable(x.reason);
  return text;
}

backend::list_query view_query() {
  return {.prefix = std::string{internal::reserved_prefix}, .with_state = true};
}

view to_view(const backend::listing& records) {
  backend::listing as_written;
  as_written.now_us = records.now_us;
  for (auto& x : records.rows)
    if (is_fleet_record(x.work_id))
      cut_group_lines(as_written.rows.emplace_back(x));
  return to_view_by_group(as_written);
}

view to_view_by_group(const backend::listing& records) {
  view all{records.now_us};
  for (auto& record : records.rows) {
    if (auto x = decode_wish(record); x && is_in_force(*x, all.now_us))
      all.wishes.push_back(std::move(*x));
    if (is_held(record, all.now_us))
      if (auto x = decode_member(record))
        all.members.push_back(std::move(*x));
  }
  std::ranges::sort(all.members, {}, &member::number);
  for (auto& x : all.members)
    x.drained = is_drained(all, x);
  return all;
}

const wish* pause_of(const view& all, std::string_view work_id) {
  const wish* result = nullptr;
  for (auto& x : all.wishes)
    if (x.kind == wish_kind::pause
        && (x.is_exact ? work_id == x.subject : work_id.starts_with(x.subject))
        && (result == nullptr || x.stop))
      result = &x;
  return result;
}

std::string schedule_conflict(const view& all, const member& who) {
  auto words = [](const member& x) {
    return internal::printable(x.holder_id) + " has "
           + (x.schedule.empty() ? "none" : internal::printable(x.schedule));
  };
  for (auto& x : all.members)
    if (x.schedule_id != who.schedule_id && are_peers(x, who) && !x.stopping
        && !who.stopping)
      return "the members of pool " + internal::printable(who.pool)
             + " have different schedules: " + words(who) + ", " + words(x)
             + "; give them all the same";
  return {};
}

const wish* handover_of(const view& all, std::string_view work_id) {
  const wish* result = nullptr;
  for (auto& x : all.wishes)
    if (x.kind == wish_kind::handover && x.units.contains(work_id)
        && (result == nullptr || x.since_us > result->since_us))
      result = &x;
  return result;
}

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
//
// What an agent publishes about its pool, for the commands that show the fleet.
#include "leasehold/fleet/roster.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/member/agent.hpp"
#include "leasehold/member/own_problems.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

using namespace std::chrono_literals;

void agent::describe_problems() {
  auto& all = self_.problems;
  all.clear();
  add_unit_problems(all, view_poller_.seen(), self_, permits_);
  if (!refusals_.empty()) {
    auto& [work_id, why] = *refusals_.begin();
    auto more = refusals_.size() - 1;
    all.push_back({(more == 0 ? "a unit does not start: "
                              : std::to_string(more + 1)
                                  + " units do not start; the first: ")
                     + why,
                   self_.pool, work_id});
  }
  if (ignores_rerun_)
    all.push_back(
      {"worklease's table has no column for rerun, which therefore applies to "
       "each process; use a table of leasehold's own",
       self_.pool});
  else if (has_missed_history_ && planner_.lacks_history())
    all.push_back({"the store keeps no history, so each process counts "
                   "failures and due times by itself; leave "
                   "history= at 2 or more",
                   self_.pool});
  if (!timetable_problem_.empty())
    all.push_back(
      {"it keeps its former timetable: " + timetable_problem_, self_.pool});
  auto wait = prerequisites_.describe(view_poller_.seen(), self_);
  if (!std::exchange(is_held_back_, wait.has_value()) && wait)
    how_.pool.observer->on_event(
      {.kind = event_kind::fleet_warning,
       .result = {.code = ec::not_due, .detail = wait->text}});
  if (wait)
    all.push_back(std::move(*wait));
  removals_.is_list_in_doubt = false;
  if (how_.pool.current_problems)
    for (auto& x : how_.pool.current_problems()) {
      removals_.is_list_in_doubt
        |= !x.pool.empty() && x.pool == self_.pool && x.work_id.empty();
      all.push_back(std::move(x));
    }
  limit_problems(all);
}

void agent::describe_work() {
  auto& all = view_poller_.seen();
  self_.list = removals_.list();
  self_.removals = removals_.count();
  self_.late_after = how_.pool.late_after;
  self_.only_triggered = how_.pool.only_triggered;
  if (auto& times = how_.pool.schedule; !times) {
    self_.rerun = self_.only_triggered ? 0s : how_.rerun;
  } else if (all.now_us >= self_.next_us || all.now_us < self_.due_us) {
    self_.due_us = times->latest(all.now_us);
    self_.next_us = times->next(all.now_us);
    self_.schedule = times->text();
    self_.schedule_id = times->id();
  }
  describe_problems();
  auto conflict = schedule_conflict(all, self_);
  if (!std::exchange(has_conflict_, !conflict.empty()) && has_conflict_)
    how_.pool.observer->on_event(
      {.kind = event_kind::fleet_warning,
       .result = {.code = ec::config_invalid, .detail = conflict}});
  auto oldest = std::ranges::find_if(all.members, [this](auto& x) {
    return x.pool == self_.pool && x.digest == self_.digest
           && (x.id == self_.id || !x.roster.empty());
  });
  if (oldest != all.members.end() && oldest->id != self_.id) {
    self_.roster.clear();
    roster_of_.reset();
  } else if (std::exchange(roster_of_, self_.digest) != self_.digest) {
    std::vector<std::string_view> work_ids;
    for (auto& x : permits_.units)
      if (x.digest != 0)
        work_ids.emplace_back(*x.id);
    self_.roster = encode_roster(work_ids);
  }
}

} // namespace leasehold::fleet

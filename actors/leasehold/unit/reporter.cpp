// SPDX-License-Identifier: Apache-2.0
//
// Gathers what the members and a unit's record say, for `decide_condition`.
#include "leasehold/unit/reporter.hpp"

#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/entity_records/shards.hpp"
#include "leasehold/fleet/pool_semaphores.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/roster.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/unit/condition.hpp"
#include "leasehold/unit/lateness.hpp"
#include "leasehold/unit/past.hpp"
#include "leasehold/unit/removal.hpp"
#include "leasehold/unit/untold_drops.hpp"

#include <algorithm>
#include <functional>
#include <set>
#include <tuple>

namespace leasehold::internal {

namespace {

// The most work IDs to decode from all members' rosters together. A few bytes
// of a roster can encode any number of work IDs.
constexpr std::size_t most_named_units = 200'000;

/// If the newest grant of a record runs no work, as for a dry run, returns the
/// exit that this grant has found.
std::optional<exit_mode>
exit_before_idle_grant(const backend::row& record,
                       const std::vector<history_entry>& entries,
                       const unit_past& past) {
  // Earlier versions marked a dry run in its note.
  auto is_idle = record.details.reason == release_reason::unused
                 || (record.exit == exit_mode::none && !entries.empty()
                     && entries[0].note.ending == run_ending::scheduled);
  if (!is_idle)
    return std::nullopt;
  return record.previous_exit == exit_mode::expired && past.found
           ? past.found->exit
           : record.previous_exit;
}

fleet::member_problem overlap_problem(const std::string& work_id,
                                      const fleet::member& x,
                                      const fleet::member& y) {
  return {"the pools " + printable(x.pool) + " on " + printable(x.holder_id)
            + " and " + printable(y.pool) + " on " + printable(y.holder_id)
            + " both list " + printable(work_id)
            + ", so each takes the other's runs for its own; give them "
              "different work IDs, as with work.prefix",
          y.pool, work_id};
}

std::optional<run_progress> progress_of(const std::vector<history_entry>& runs,
                                        const backend::row& record) {
  if (!runs.empty() && runs[0].note.progress)
    return runs[0].note.progress;
  if (auto found = record.state ? progress_in(*record.state) : std::nullopt)
    return found;
  // A run inherits the progress of the unfinished runs before it.
  for (const auto& run : runs) {
    if (run.is_detached || is_success(run.ending)
        || run.ending == run_ending::corrected)
      break;
    if (run.note.progress || run.has_discarded)
      return run.note.progress;
  }
  return std::nullopt;
}

/// Whether due times were skipped, and no success or reset has made up for it.
bool has_skipped_times(const unit_evidence& unit) {
  for (const auto& run : unit.runs) {
    auto makes_up
      = is_success(run.ending) && !run.is_before_missed_time(unit.standing.due);
    if (makes_up || run.ending == run_ending::reset)
      return false;
    if (run.ending == run_ending::skipped)
      return true;
  }
  return false;
}

/// Whether nothing but locks has used a record.
bool is_only_locked(const backend::row& record,
                    const std::vector<history_entry>& entries) {
  if (record.state_bytes || last_success_of(record).ended)
    return false;
  if (entries.empty())
    return record.previous_exit == exit_mode::none;
  // Earlier versions gave a lock an entry.
  return std::ranges::all_of(
    entries, [](const history_entry& x) { return x.note.is_lock; });
}

std::optional<fleet::shard_load> shard_load_of(const backend::row& record,
                                               store_time now) {
  auto report = fleet::decode_shard(record, to_us(now));
  if (!report)
    return std::nullopt;
  auto seconds = std::chrono::duration<double>{report->period}.count();
  return fleet::shard_load{
    report->entities,
    seconds > 0 ? static_cast<double>(report->recent) / seconds : 0};
}

} // namespace

unit_reporter::unit_reporter(const fleet::view& all)
  : all_(all), semaphores_(semaphores_of(all)) {
  std::set<std::pair<std::string_view, std::string_view>> overlapping;
  std::set<std::pair<std::string_view, std::uint64_t>> complete;
  for (auto& x : all.members) {
    if (x.roster.empty())
      continue;
    auto names
      = fleet::decode_roster(x.roster, most_named_units - named_.size());
    for (auto& work_id : names.work_ids) {
      auto& [id, first] = *named_.emplace(std::move(work_id), &x).first;
      if (first->stopping)
        first = &x;
      if (first->pool != x.pool && !first->pool.empty() && !x.pool.empty()
          && !x.stopping && overlapping.emplace(first->pool, x.pool).second)
        overlaps_.emplace_back(overlap_problem(id, *first, x), first->pool);
    }
    if (names.is_complete)
      complete.emplace(x.pool, x.digest);
  }
  for (auto& x : all.members) {
    auto& known = pools_.try_emplace(x.pool, live_pool{&x, true}).first->second;
    known.is_complete
      = known.is_complete
        && (x.units == 0 || complete.contains({x.pool, x.digest}));
  }
}

bool unit_reporter::may_be_run(const std::string& work_id) const {
  return named_.contains(work_id) || std::ranges::any_of(pools_, [](auto& x) {
           return !x.second.is_complete;
         });
}

bool unit_reporter::is_work(const backend::row& record,
                            bool hides_places) const {
  auto kind = fleet::kind_of(record, semaphores_);
  if (kind == fleet::record_kind::place && !hides_places
      && !fleet::is_place_of(semaphores_, record.work_id))
    return true;
  return (kind != fleet::record_kind::place && !fleet::is_hidden(record))
         || named_.contains(record.work_id);
}

std::vector<fleet::member_problem> unit_reporter::problems(
  const std::function<bool(const std::string& pool)>& is_wanted) const {
  auto concerns = [&is_wanted](const std::string& pool) {
    return !is_wanted || (!pool.empty() && is_wanted(pool));
  };
  // The holders that have published each problem. A set is needed, because all
  // pools of a process publish that process's problems.
  std::map<std::tuple<std::string, std::string, std::string>,
           std::set<std::string_view>>
    found;
  for (auto& who : all_.members)
    for (auto& x : who.problems)
      // A problem about a unit also concerns the pool that has published it:
      // the unit may be missing there because another pool has it.
      if (concerns(x.pool)
          || ((x.pool.empty() || !x.work_id.empty()) && concerns(who.pool)))
        found[{x.pool, x.text, x.work_id}].insert(who.holder_id);
  std::vector<fleet::member_problem> result;
  for (auto& [x, other_pool] : overlaps_)
    if (concerns(x.pool) || concerns(other_pool))
      result.push_back(x);
  for (auto& [what, holders] : found) {
    auto& [pool, text, work_id] = what;
    auto title = printable(*holders.begin());
    if (holders.size() > 1)
      title += " and " + std::to_string(holders.size() - 1) + " more";
    if (!pool.empty())
      title.insert(0, "pool " + printable(pool) + " on ");
    result.push_back({title.append(": ").append(text), pool, work_id});
  }
  return result;
}

const fleet::member*
unit_reporter::lister_of(const std::string& work_id) const {
  auto pos = named_.find(work_id);
  return pos != named_.end() ? pos->second : nullptr;
}

const fleet::member*
unit_reporter::member_for(const std::string& work_id,
                          const backend::row* record) const {
  const auto* lister = lister_of(work_id);
  if (lister != nullptr || record == nullptr)
    return lister;
  auto listed = list_status_of(*record, to_time(all_.now_us));
  auto pos = std::ranges::find(all_.members, listed.pool, &fleet::member::pool);
  return listed.is_of_pool && pos != all_.members.end() ? &*pos : nullptr;
}

std::optional<expectation>
unit_reporter::expectation_for(unit_evidence& unit, const list_status& listed,
                               fleet::unit_report& report) const {
  const auto* lister = lister_of(report.work_id);
  auto end = unit.runs.end();
  if (listed.is_removed && lister == nullptr) {
    report.is_removed = !listed.has_later_run;
    if (report.is_removed)
      return std::nullopt;
    // The unit was removed from its pool, so only the runs since that removal
    // count.
    end = std::ranges::find(unit.runs, run_ending::removed,
                            &history_entry::ending);
    unit.standing.due.owed.reset();
    report.pool.clear();
  }
  auto result
    = expectation_from_runs(unit, {unit.runs.begin(), end}, report.pool);
  if (lister != nullptr)
    return expectation_of_member(*lister, unit, std::move(result));
  auto pool = pools_.find(result.pool);
  if (pool == pools_.end() || result.pool.empty())
    return result;
  if (!pool->second.is_complete)
    return expectation_of_member(*pool->second.who, unit, std::move(result));
  // The pool runs without the unit. A history that names no list dates from
  // before removals were recorded, so that unit counts as removed.
  if (listed.list == 0)
    return std::nullopt;
  report.is_unlisted = true;
  return result;
}

void unit_reporter::decide(unit_evidence unit, const list_status& listed,
                           store_time now, std::optional<exit_mode> before_idle,
                           fleet::unit_report& report) const {
  auto expected = expectation_for(unit, listed, report);
  report.pool = expected ? expected->pool : "";
  report.standing = to_public(unit.standing);
  auto pool = pools_.find(report.pool);
  decide_condition(
    {.unit = unit,
     .now = now,
     .expected = std::move(expected),
     .lister = lister_of(report.work_id),
     .of_pool = pool != pools_.end() ? pool->second.who : nullptr,
     .is_paused = pause_of(all_, report.work_id) != nullptr,
     .before_idle = before_idle},
    report);
  if (report.is_removed || report.condition == fleet::unit_condition::retired)
    return;
  for (auto time : untold_drops(unit.runs, unit.ledger))
    report.dropped_us.push_back(to_us(time));
  report.has_damaged_times = unit.ledger.is_damaged();
}

fleet::unit_report unit_reporter::judge(backend::row record,
                                        std::int64_t now_us,
                                        bool keeps_history) const {
  undo_operator_lapse(record, now_us);
  auto now = to_time(now_us);
  auto entries = history_of(record, now);
  auto past = past_of(record, now);
  auto success = last_success_of(record);
  auto is_held = fleet::is_held(record, now_us);
  fleet::unit_report result{record.work_id};
  result.runs = runs_of(record, now_us);
  unit_evidence unit{to_entries(result.runs), past.standing};
  unit.ledger = std::move(past.ledger).value_or(unit_ledger{});
  result.pool = past.pool;
  if (auto pause = past.standing.counts.pause; pause && past.failed)
    result.retry_us = to_us(*past.failed + *pause);
  result.is_misdated = later_of(to_time(record.updated_us), success.ended)
                       > now + least_lateness;
  result.has_skipped = has_skipped_times(unit);
  result.is_lock
    = !named_.contains(result.work_id) && is_only_locked(record, entries);
  result.progress = progress_of(unit.runs, record);
  result.shard = shard_load_of(record, now);
  if (is_held)
    result.holder_id = record.holder_id;
  auto before_idle = result.is_lock && is_held
                       ? std::nullopt
                       : exit_before_idle_grant(record, entries, past);
  if (!keeps_history)
    record.history.reset();
  // A record that only puts its unit on a schedule is not shown.
  auto is_scheduled = past.standing.due.owed || !past.pool.empty();
  if (!result.runs.empty() || !result.holder_id.empty() || !is_scheduled) {
    result.record = std::move(record);
    unit.success = success;
  }
  decide(std::move(unit), list_status_of(entries), now, before_idle, result);
  if (result.record)
    result.record->state.reset();
  return result;
}

fleet::unit_report
unit_reporter::judge_absent(const std::string& work_id) const {
  fleet::unit_report result{work_id};
  decide({}, {}, to_time(all_.now_us), {}, result);
  return result;
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// The condition of a unit, and the problems that members have published.
#include "leasehold/unit/judge.hpp"

#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/entity_records/shards.hpp"
#include "leasehold/fleet/pool_semaphores.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/roster.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/unit/lateness.hpp"
#include "leasehold/unit/past.hpp"
#include "leasehold/unit/removal.hpp"

#include <algorithm>
#include <functional>
#include <set>
#include <tuple>

namespace leasehold::fleet {

namespace {

// The most work IDs to decode from all members' rosters together. A few bytes
// of a roster can encode any number of work IDs.
constexpr std::size_t most_named_units = 200'000;

bool expects_runs(const run_note& x) {
  return x.rerun.count() != 0 || x.next_us != 0 || x.period.count() != 0
         || x.late_after.count() != 0 || x.attempt != 0
         || (x.standing && x.standing->owed_us != 0 && !x.pool.empty());
}

bool is_run_from_cron(const run_note& x) {
  return x.attempt == 0 && x.next_us == 0 && internal::is_midnight(x.due_us)
         && x.late_after.count() != 0;
}

/// The schedule of a unit, as far as its record shows it: the pending due time,
/// and the shortest known interval between two due times.
run_note last_schedule(const unit_report& x) {
  run_note result{.pool = x.pool};
  if (auto run = std::ranges::find_if(x.runs,
                                      [](auto& each) {
                                        return each.note.attempt != 0
                                               || !each.note.pool.empty();
                                      });
      run != x.runs.end())
    result = {.pool = run->note.pool, .late_after = run->note.late_after};
  auto owed_us = x.standing.owed_us;
  auto add_interval = [&](std::int64_t from_us, std::int64_t to_us) {
    if (from_us < to_us) {
      result.due_us = std::max(result.due_us, owed_us - (to_us - from_us));
      result.next_us = owed_us;
    }
  };
  for (auto& range : x.standing.settled)
    add_interval(range.second, owed_us);
  for (auto& run : x.runs)
    add_interval(run.note.due_us, run.note.next_us);
  return result;
}

/// How long a new attempt must run before the unit counts as recovered from a
/// run that failed after `length`.
duration time_to_recover(duration length, bool is_repeated) {
  if (length >= long_run)
    return std::chrono::minutes{10};
  return std::clamp(2 * length, least_lateness,
                    is_repeated ? long_run : most_lateness);
}

/// Whether the last failure still counts. It does until a success, or until an
/// attempt has run clearly longer than the failed one. An attempt that was
/// stopped early proves nothing. A service may never succeed, so a minute is
/// enough for it after a single failure, or on another holder.
bool is_failing(const std::vector<run_record>& runs, bool is_service,
                std::int64_t now_us) {
  auto length_of = [now_us](const run_record& x) {
    return duration{(x.ended_us == 0 ? now_us : x.ended_us) - x.began_us};
  };
  auto failure = std::ranges::find_if(runs, [](const run_record& x) {
    return is_success(x.ending) || x.is_detached
           || x.ending == run_ending::reset || x.ending == run_ending::cancelled
           || x.ending == run_ending::failed;
  });
  if (failure == runs.end() || failure->ending != run_ending::failed
      || failure->is_detached)
    return false;
  auto is_repeated
    = failure + 1 != runs.end() && failure[1].ending == run_ending::failed;
  auto needed = time_to_recover(length_of(*failure), is_repeated);
  return std::none_of(runs.begin(), failure, [&](const run_record& x) {
    if (x.note.is_lock)
      return false;
    auto needs_a_minute
      = is_service && x.note.due_us == 0 && failure->note.due_us == 0
        && (!is_repeated || x.holder_id != failure->holder_id);
    return length_of(x) >= needed
           || (needs_a_minute && length_of(x) >= std::chrono::minutes{1});
  });
}

/// Whether the work has stored a new state since a single failure. If `record`
/// was listed without its state, only a new size shows that.
bool has_recovered(const std::vector<run_record>& runs,
                   const backend::row& record) {
  auto has_failed = [](const run_record& x) {
    return x.ending == run_ending::failed || x.ending == run_ending::crashed
           || x.ending == run_ending::quarantined;
  };
  auto failure = std::ranges::find_if(runs, has_failed);
  if (failure == runs.end() || failure->ending != run_ending::failed)
    return false;
  auto before = std::find_if(failure + 1, runs.end(), [](auto& x) {
    return !internal::is_mark(x.ending);
  });
  if (before != runs.end() && has_failed(*before)
      && duration{failure->ended_us - failure->began_us} < long_run)
    return false;
  auto left = record.state ? state_digest(record.state) : 0;
  for (auto x = runs.begin(); x != failure; ++x) {
    auto is_run = !internal::is_mark(x->ending);
    auto found = is_run && x->note.standing ? x->note.standing->state : 0;
    if (is_run && x->state_bytes != 0
        && (found != 0 && left != 0 ? found != left
                                    : x->state_bytes != x[1].state_bytes))
      return true;
    left = found;
  }
  return false;
}

/// Whether the lease of the unit's last run has lapsed. Uses of the record as a
/// plain lock do not count.
bool has_lapsed(const unit_report& x, bool is_unreleased) {
  auto run = std::ranges::find_if(
    x.runs, [](const run_record& each) { return !each.note.is_lock; });
  if (run != x.runs.begin())
    return run != x.runs.end() && was_unreleased(*run) && !x.is_lock;
  return is_unreleased;
}

/// If the newest grant of a record runs no work, as for a dry run, returns the
/// exit that this grant has found.
std::optional<exit_mode>
exit_before_idle_grant(const backend::row& record,
                       const std::vector<run_record>& lines,
                       const unit_past& past) {
  // Earlier versions marked a dry run in its note.
  auto is_idle = record.details.reason == release_reason::unused
                 || (record.exit == exit_mode::none && !lines.empty()
                     && lines[0].note.ending == run_ending::scheduled);
  if (!is_idle)
    return std::nullopt;
  return record.previous_exit == exit_mode::expired && past.found
           ? past.found->exit
           : record.previous_exit;
}

member_problem overlap_problem(const std::string& work_id, const member& x,
                               const member& y) {
  return {"the pools " + internal::printable(x.pool) + " on "
            + internal::printable(x.holder_id) + " and "
            + internal::printable(y.pool) + " on "
            + internal::printable(y.holder_id) + " both list "
            + internal::printable(work_id)
            + ", so each takes the other's runs for its own; give them "
              "different work IDs, as with work.prefix",
          y.pool, work_id};
}

std::optional<run_progress> progress_of(const unit_report& x,
                                        const backend::row& record) {
  if (!x.runs.empty() && x.runs[0].note.progress)
    return x.runs[0].note.progress;
  if (auto found
      = record.state ? internal::progress_in(*record.state) : std::nullopt)
    return found;
  // A run inherits the progress of the unfinished runs before it.
  for (auto& run : x.runs) {
    if (run.is_detached || is_success(run.ending)
        || run.ending == run_ending::corrected)
      break;
    if (run.note.progress || run.note.discarded_us != 0)
      return run.note.progress;
  }
  return std::nullopt;
}

} // namespace

unit_judge::unit_judge(const view& all)
  : all_(all), semaphores_(semaphores_of(all)) {
  std::set<std::pair<std::string_view, std::string_view>> overlapping;
  std::set<std::pair<std::string_view, std::uint64_t>> complete;
  for (auto& x : all.members) {
    if (x.roster.empty())
      continue;
    auto names = decode_roster(x.roster, most_named_units - named_.size());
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
    auto& known = pools_.try_emplace(x.pool, &x, true).first->second;
    known.second
      = known.second && (x.units == 0 || complete.contains({x.pool, x.digest}));
  }
}

bool unit_judge::may_be_run(const std::string& work_id) const {
  return named_.contains(work_id) || std::ranges::any_of(pools_, [](auto& x) {
           return !x.second.second;
         });
}

bool unit_judge::is_work(const backend::row& record, bool hides_places) const {
  auto kind = kind_of(record, semaphores_);
  if (kind == record_kind::place && !hides_places
      && !is_place_of(semaphores_, record.work_id))
    return true;
  return (kind != record_kind::place && !is_hidden(record))
         || named_.contains(record.work_id);
}

std::vector<member_problem> unit_judge::problems(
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
  std::vector<member_problem> result;
  for (auto& [x, other_pool] : overlaps_)
    if (concerns(x.pool) || concerns(other_pool))
      result.push_back(x);
  for (auto& [what, holders] : found) {
    auto& [pool, text, work_id] = what;
    auto title = internal::printable(*holders.begin());
    if (holders.size() > 1)
      title += " and " + std::to_string(holders.size() - 1) + " more";
    if (!pool.empty())
      title.insert(0, "pool " + internal::printable(pool) + " on ");
    result.push_back({title.append(": ").append(text), pool, work_id});
  }
  return result;
}

std::optional<run_note> unit_judge::expectation(unit_report& x,
                                                const list_status& listed,
                                                const member* lister) const {
  auto end = x.runs.end();
  if (listed.is_removed && lister == nullptr) {
    x.is_removed = !listed.has_later_run;
    if (x.is_removed)
      return std::nullopt;
    // The unit was removed from its pool, so only the runs since that removal
    // count.
    end = std::ranges::find(x.runs, run_ending::removed, &run_record::ending);
    x.standing.owed_us = 0;
    x.pool.clear();
  }
  auto run = std::find_if(x.runs.begin(), end,
                          [](auto& each) { return expects_runs(each.note); });
  auto result = run == end ? run_note{.pool = x.pool} : run->note;
  // A run outside the schedule replaces it only if it has done the pending due
  // time, and has a date and a limit of its own, as after a move to cron.
  if (x.standing.owed_us != 0 && result.rerun.count() == 0
      && (x.standing.covered_us == 0 ? result.next_us == 0
                                     : !is_run_from_cron(result)))
    result = last_schedule(x);
  const auto* live = lister;
  if (auto pool = lister == nullptr ? pools_.find(result.pool) : pools_.end();
      pool != pools_.end() && !result.pool.empty()) {
    // A history that names no list dates from before removals were recorded. So
    // the unit counts as removed if the members' rosters (published lists of
    // work IDs) are complete and do not name it.
    if (pool->second.second && listed.list == 0)
      return std::nullopt;
    x.is_unlisted = pool->second.second;
    live = x.is_unlisted ? nullptr : pool->second.first;
  }
  if (live != nullptr && live->only_triggered)
    return run_note{.pool = live->pool};
  if (live == nullptr || (live->rerun.count() == 0 && live->next_us == 0))
    return result;
  // The unit may still have to run for a scheduled time that is earlier than
  // the pool's latest one. `open_us` is the time that its history says is next.
  auto open_us = result.next_us == 0 ? 0 : due_time_of(x, result).at_us;
  result = {};
  result.pool = live->pool;
  result.rerun = live->rerun;
  result.late_after = live->late_after;
  result.due_us = live->due_us;
  result.next_us = live->next_us;
  if (live->next_us == 0 || due_time_of(x, result).at_us != live->due_us)
    return result;
  if (open_us != 0 && open_us <= live->due_us)
    result.due_us = open_us;
  else if (live->due_us < live->started_us)
    // A new unit need not make up for a due time from before the pool's start.
    result.due_us = live->next_us;
  result.next_us = result.due_us + (live->next_us - live->due_us);
  return result;
}

void unit_judge::decide(unit_report& x, const list_status& listed,
                        std::int64_t now_us,
                        std::optional<exit_mode> before_idle) const {
  auto named = named_.find(x.work_id);
  const auto* lister = named != named_.end() ? named->second : nullptr;
  auto wanted = expectation(x, listed, lister);
  auto expected = wanted.value_or(run_note{});
  x.pool = expected.pool;
  auto held = x.record && is_held(*x.record, now_us) && !before_idle;
  auto* last = x.runs.empty() ? nullptr : &x.runs.front();
  if ((x.record && x.record->exit == exit_mode::retired)
      || before_idle == exit_mode::retired) {
    x.condition = unit_condition::retired;
    return;
  }
  auto is_place
    = last != nullptr && is_note_of_place(last->note) && lister == nullptr;
  if (x.is_removed || (!held && (!wanted || is_place)))
    return;
  auto is_paused = pause_of(all_, x.work_id) != nullptr;
  // A lock of the unit's name holds the lease, but does none of its work.
  auto is_locked = last != nullptr && last->note.is_lock;
  auto is_running = held && !is_locked;
  auto is_moving = last != nullptr && !is_locked
                   && (last->ending == run_ending::stopped
                       || last->ending == run_ending::handed_over)
                   && now_us - last->ended_us <= least_lateness.count();
  auto awaits_trigger = lister != nullptr && lister->only_triggered;
  auto is_service = may_be_service(expected) && !awaits_trigger;
  auto failing = (is_failing(x.runs, is_service, now_us)
                  && !((is_running || is_moving) && x.record
                       && has_recovered(x.runs, *x.record)))
                 || (!is_running && x.standing.failures > 1);
  auto due = awaits_trigger ? due_time{} : due_time_of(x, expected);
  x.due_us = due.at_us;
  auto pool = pools_.find(x.pool);
  x.awaits_place = !held && !awaits_trigger && due.at_us <= now_us
                   && pool != pools_.end() && !x.is_unlisted
                   && !pool->second.first->semaphore.empty()
                   && (!x.pool.empty() || lister != nullptr);
  if ((is_running || is_moving) && !failing)
    due.slack_us = slack_while_held(x, expected, due).count();
  auto waits_us = waiting_since(x, expected, now_us);
  if (last == nullptr && lister != nullptr && due.at_us == 0 && !awaits_trigger)
    waits_us = x.due_us = lister->started_us;
  // Outside a pool, `late_after` is the time between successes, and no wait.
  auto is_by_hand = expected.pool.empty() && expected.rerun.count() == 0
                    && expected.next_us == 0 && stopped_run(x) != nullptr;
  auto has_waited = !held && waits_us != 0
                    && now_us - waits_us > slack_of(
                         is_by_hand ? run_note{} : expected,
                         x.awaits_place ? expected.rerun.count() : 0);
  x.is_late = ((due.at_us != 0 ? now_us - due.at_us > due.slack_us
                               : has_waited && x.awaits_place)
               || (x.has_skipped && !is_running)
               || (x.is_misdated && (!x.pool.empty() || due.at_us != 0)))
              && !is_paused;
  if (x.is_late && x.due_us == 0)
    x.due_us = waits_us;
  x.is_late = x.is_late || x.is_stuck();
  // A member that lists the unit has given its grant back only to run it later.
  auto is_lapsed
    = before_idle
        ? lister == nullptr && has_lapsed(x, before_idle == exit_mode::expired)
        : !is_running
            && has_lapsed(x, x.record && x.record->exit == exit_mode::none);
  // A quarantine also shows while the failed run's lease is left to lapse, and
  // during a run outside the pool, which has no failure counts.
  if (is_running ? last != nullptr
                     && (last->ending == run_ending::quarantined
                         || (x.standing.is_quarantined && !last->note.standing))
                 : x.standing.is_quarantined)
    x.condition = unit_condition::quarantined;
  else if (x.standing.has_given_up
           && (expected.next_us != 0 || x.standing.owed_us != 0
               || (x.standing.attempts == 0 && (failing || !is_running))))
    x.condition = unit_condition::failed;
  else if (is_paused && !held)
    x.condition = unit_condition::paused;
  else if (failing)
    x.condition = unit_condition::failing;
  else if (is_lapsed || (has_waited && !x.awaits_place))
    x.condition = unit_condition::uncovered;
  else if (x.is_late)
    x.condition = unit_condition::late;
  else
    x.condition = held ? unit_condition::running : unit_condition::idle;
}

unit_report unit_judge::judge(backend::row record, std::int64_t now_us,
                              bool keeps_history) const {
  internal::undo_operator_lapse(record, now_us);
  unit_report result{record.work_id};
  result.runs = runs_of(record, now_us);
  auto past = past_of(record, now_us);
  result.pool = std::move(past.pool);
  result.standing = std::move(past.standing);
  if (auto pause = result.standing.pause.count();
      pause != 0 && past.failed_us != 0)
    result.retry_us = past.failed_us + pause;
  result.is_misdated
    = std::max(record.updated_us, record.details.success_ended_us)
      > now_us + least_lateness.count();
  for (auto& run : result.runs) {
    auto is_for_earlier_time = is_for_named_time(run.note)
                               && run.note.due_us < result.standing.missed_us;
    if ((is_success(run.ending) && !is_for_earlier_time)
        || run.ending == run_ending::reset)
      break;
    result.has_skipped
      = result.has_skipped || run.ending == run_ending::skipped;
  }
  auto lines = internal::lines_of(record, now_us);
  // Earlier versions gave a lock a line.
  result.is_lock = !named_.contains(result.work_id) && !record.state_bytes
                   && record.details.success_ended_us == 0
                   && (lines.empty() ? record.previous_exit == exit_mode::none
                                     : std::ranges::all_of(lines, [](auto& x) {
                                         return x.note.is_lock;
                                       }));
  auto listed = list_status_of(lines);
  auto before_idle = result.is_lock && is_held(record, now_us)
                       ? std::nullopt
                       : exit_before_idle_grant(record, lines, past);
  result.progress = progress_of(result, record);
  if (auto report = decode_shard(record, now_us)) {
    auto seconds = std::chrono::duration<double>{report->period}.count();
    result.shard
      = {report->entities,
         seconds > 0 ? static_cast<double>(report->recent) / seconds : 0};
  }
  if (!keeps_history)
    record.history.reset();
  if (is_held(record, now_us))
    result.holder_id = record.holder_id;
  if (!result.runs.empty() || !result.holder_id.empty()
      || (result.standing.owed_us == 0 && result.pool.empty()))
    result.record = std::move(record);
  decide(result, listed, now_us, before_idle);
  if (result.record)
    result.record->state.reset();
  return result;
}

unit_report unit_judge::judge_absent(const std::string& work_id) const {
  unit_report result{work_id};
  decide(result, {}, all_.now_us, {});
  return result;
}

} // namespace leasehold::fleet

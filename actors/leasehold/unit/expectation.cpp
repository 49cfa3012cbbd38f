// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/expectation.hpp"

#include "leasehold/schedule/due_text.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

expectation expectation_in(const history_entry& run) {
  return {run.note.pool, run.scheduled(), run.rerun, if_set(run.note.period),
          if_set(run.note.late_after)};
}

bool expects_runs(const history_entry& run) {
  auto x = expectation_in(run);
  auto is_on_schedule
    = run.standing && run.standing->due.owed && !x.pool.empty();
  return x.scheduled || x.rerun || x.period || x.late_after
         || run.note.attempt != 0 || is_on_schedule;
}

bool is_run_from_cron(const history_entry& run) {
  auto has_date = run.due && is_midnight(*run.due);
  return has_date && !run.next && run.note.attempt == 0
         && run.note.late_after != duration::zero();
}

/// The schedule of a unit, as far as its record shows it: the pending due time
/// `owed`, and the shortest known interval between two due times.
expectation last_schedule(const unit_evidence& unit, store_time owed,
                          const std::string& pool) {
  expectation result{pool};
  auto of_pool = std::ranges::find_if(unit.runs, [](const history_entry& x) {
    return x.note.attempt != 0 || !x.note.pool.empty();
  });
  if (of_pool != unit.runs.end())
    result = {.pool = of_pool->note.pool,
              .late_after = if_set(of_pool->note.late_after)};
  std::optional<duration> shortest;
  auto add_interval = [&shortest](duration x) {
    if (x > duration::zero())
      shortest = std::min(shortest.value_or(x), x);
  };
  for (const auto& range : unit.standing.due.settled)
    add_interval(owed - range.last);
  for (const auto& run : unit.runs)
    if (auto time = run.scheduled())
      add_interval(time->interval());
  if (shortest)
    result.scheduled = {std::max(owed - *shortest, store_time{}), owed};
  return result;
}

} // namespace

expectation expectation_from_runs(const unit_evidence& unit,
                                  std::span<const history_entry> counted,
                                  const std::string& pool) {
  auto run = std::ranges::find_if(counted, expects_runs);
  auto has_run = run != counted.end();
  auto result = has_run ? expectation_in(*run) : expectation{pool};
  const auto& known = unit.standing.due;
  if (!known.owed || result.rerun)
    return result;
  // A run outside the schedule replaces it only if it has done the pending due
  // time, and has a date and a limit of its own, as after a move to cron.
  auto is_in_force = known.covered ? has_run && is_run_from_cron(*run)
                                   : result.scheduled.has_value();
  return is_in_force ? result : last_schedule(unit, *known.owed, pool);
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/remedy.hpp"

#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/unit/lateness.hpp"
#include "leasehold/unit/ledger.hpp"
#include "leasehold/unit/removal.hpp"
#include "leasehold/unit/reporter.hpp"

#include <algorithm>

namespace leasehold::app {

namespace {

bool is_of_pool(const fleet::unit_report& x) {
  return !x.pool.empty() || x.standing.owed_us != 0 || x.runs.empty()
         || internal::list_status_of(internal::to_entries(x.runs)).is_of_pool;
}

/// The latest night that a late job should have run for, given the run for its
/// newest night. Only a job that must run for each date shows that; else 0.
std::int64_t missing_night(const run_record& newest, duration limit,
                           std::int64_t now_us) {
  constexpr duration day = std::chrono::days{1};
  duration night{newest.note.due_us};
  if (!internal::is_midnight(night.count()) || limit < day || limit >= 2 * day)
    return 0;
  auto began
    = std::min(duration{newest.began_us}, night + internal::date_margin);
  return (night + (duration{now_us} - began) / day * day).count();
}

/// Whether a run for this time would be refused or left out without `--again`.
bool needs_again(const fleet::unit_report& x, std::int64_t due_us) {
  auto ledger = internal::decode_ledger(x.record ? x.record->standing : "");
  auto due = internal::to_time(due_us);
  return ledger.dropped.contains(due) || ledger.has_forgotten(due)
         || std::ranges::any_of(x.runs, [due_us](auto& run) {
              return is_success(run.ending) && run.note.due_us == due_us;
            });
}

/// The options with which a job outside of pools has run, for the due time that
/// it needs now.
std::string options_of_job(const fleet::unit_report& x, std::int64_t now_us) {
  const run_record* last = nullptr;
  const run_record* newest = nullptr;
  duration limit{0};
  // A run on its own day shows at what hour the job runs, and a make-up does
  // not. Nor does a repeat, so the first run of a night is preferred.
  auto rank = [](const run_record& run) {
    return std::pair{duration{run.began_us - run.note.due_us}
                       <= internal::date_margin,
                     run.note.due_us};
  };
  for (auto& run : x.runs) {
    if (internal::is_mark(run.ending) || run.note.is_lock)
      continue;
    if (last == nullptr)
      last = newest = &run;
    if (rank(run) >= rank(*newest))
      newest = &run;
    if (limit.count() == 0)
      limit = run.note.late_after;
  }
  if (last == nullptr)
    return {};
  std::string text = newest->note.is_afresh ? " --afresh" : "";
  if (newest->note.due_us != 0) {
    auto due_us
      = !is_success(last->ending) && last->note.due_us != 0 ? last->note.due_us
        : x.standing.missed_us != 0 ? x.standing.missed_us
                                    : missing_night(*newest, limit, now_us);
    text += " --due " + (due_us == 0 ? "TIME" : internal::due_text(due_us));
    if (due_us != 0 && needs_again(x, due_us))
      text += " --again";
  }
  return limit.count() == 0
           ? text
           : text + " --late-after " + internal::format_duration(limit);
}

} // namespace

bool is_batch(const fleet::unit_report& x) {
  return x.work_id.size() > 1 && x.work_id.ends_with('/') && !is_of_pool(x);
}

bool has_running_pool(const fleet::unit_report& x, const fleet::view& all) {
  return is_of_pool(x) && !x.is_unlisted
         && std::ranges::count(all.members, x.pool, &fleet::member::pool) > 0;
}

std::string make_up_command(const fleet::unit_report& x,
                            const fleet::view& all) {
  if (x.dropped_us.empty())
    return {};
  auto due = internal::due_text(x.dropped_us.front());
  // The lines that were done for that time must not run again.
  if (is_batch(x))
    return formatted("{} --afresh --due {} -- COMMAND",
                     unit_command("run", x.work_id + "LINE"), due);
  auto options = formatted(" --due {} --again", due);
  if (has_running_pool(x, all))
    return unit_command("trigger", x.work_id) + options;
  return formatted("{} --afresh{} -- COMMAND", unit_command("run", x.work_id),
                   options);
}

std::string remedy_of(const fleet::unit_report& x, const fleet::view& all) {
  if (auto* paused = pause_of(all, x.work_id))
    return paused->subject.empty() ? "leasehold resume --all"
                                   : unit_command("resume", paused->subject);
  auto is_held = x.record && state_of(*x.record, all.now_us) == "held";
  if (x.has_damaged_times && !is_held)
    return unit_command("reset", x.work_id);
  if (!internal::is_trouble(x.condition))
    return make_up_command(x, all);
  if (x.holds_back_times && !is_held)
    return unit_command("cancel", x.work_id);
  if (is_held)
    return x.is_late || x.condition == fleet::unit_condition::quarantined
             ? unit_command(
               formatted("break --expect-token {} --wait --reason stuck",
                         x.record->number),
               x.work_id)
             : unit_command("history", x.work_id);
  if (x.is_unlisted)
    return unit_command("remove", x.work_id);
  if (x.is_misdated && x.standing.owed_us != 0)
    return unit_command("reset", x.work_id);
  if (has_running_pool(x, all))
    return unit_command("trigger", x.work_id);
  if (!x.pool.empty())
    return "leasehold pool -c FILE";
  if (is_batch(x))
    return unit_command("each", x.work_id.substr(0, x.work_id.size() - 1))
           + " OPTIONS -- COMMAND";
  return unit_command("run", x.work_id) + options_of_job(x, all.now_us)
         + " -- COMMAND";
}

} // namespace leasehold::app

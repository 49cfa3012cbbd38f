// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/due_reading.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/unit/judge.hpp"
#include "leasehold/unit/past.hpp"
#include "leasehold/unit/removal.hpp"

#include <array>

namespace leasehold::fleet {

namespace {

using internal::due_text;

/// The latest due time in a history; 0 if it has none.
std::int64_t latest_due_time(const std::vector<run_record>& runs) {
  std::int64_t result = 0;
  for (auto& run : runs)
    result = std::max(result, run.note.due_us);
  return result;
}

using reading = internal::fallible<std::int64_t>;

std::string name_one_of(const std::string& date,
                        const std::set<std::int64_t>& times) {
  auto text = date + " can mean";
  for (auto time_us : times)
    text += (time_us == *times.begin() ? " " : " or ") + due_text(time_us);
  return text + "; name one of these times instead of the date";
}

/// Whether a run in the history has got `due_us` from a date and not from a
/// schedule. Both can be midnight in UTC, and then mean different days.
bool is_named_by_date(std::int64_t due_us, const schedule& times,
                      const std::vector<run_record>& runs) {
  return internal::is_midnight(due_us)
         && std::ranges::any_of(runs, [&](const run_record& run) {
              auto& x = run.note.standing;
              return run.note.due_us == due_us && is_for_named_time(run.note)
                     && (!x || x->owed_us == 0
                         || (x->schedule == times.id()
                             && times.latest(due_us) != due_us));
            });
}

/// Reads a date as the run in the history that was named by it, or was due on
/// that day in the zone of the schedule. Without one, the schedule decides.
reading time_on_day(const std::string& date, const schedule& times,
                    const std::vector<run_record>& runs) {
  auto midnight_us = internal::parse_date(date);
  auto date_of = [&](std::int64_t due_us) {
    return is_named_by_date(due_us, times, runs)
             ? due_us
             : internal::date_in(times, due_us);
  };
  std::set<std::int64_t> found;
  for (auto& run : runs)
    if (run.note.due_us != 0 && date_of(run.note.due_us) == midnight_us)
      found.insert(run.note.due_us);
  if (found.size() > 1)
    return internal::fail_with(ec::invalid_argument, name_one_of(date, found));
  // A run of the schedule is left to the schedule, which may have several times
  // on that day.
  for (auto due_us : found)
    if (times.latest(due_us) != due_us || is_named_by_date(due_us, times, runs))
      return due_us;
  auto got = internal::parse_due(date, &times);
  if (got && date_of(*got) != midnight_us)
    return internal::fail_with(
      ec::invalid_argument,
      date + " is due at " + due_text(*got)
        + ", which the history has as the next day's date; name that time "
          "instead of the date, with run --again if it has succeeded");
  return got;
}

/// The due times that the history has for a date, if no schedule gives a zone.
/// If a run is on that day only in UTC or only in this machine's zone, the date
/// may also mean a time of its own, so midnight is added.
std::set<std::int64_t> times_on_day(std::int64_t midnight_us,
                                    const std::vector<run_record>& runs) {
  auto is_on_day = [midnight_us](const std::string& time) {
    return internal::parse_date(time.substr(0, 10)) == midnight_us;
  };
  std::set<std::int64_t> found;
  for (auto& run : runs) {
    auto due_us = run.note.due_us;
    auto is_in_utc = is_on_day(due_text(due_us));
    if (due_us != 0 && !internal::is_midnight(due_us)
        && is_on_day(internal::local_due_text(due_us)) != is_in_utc)
      found.insert({due_us, midnight_us});
    else if (is_in_utc)
      found.insert(due_us);
  }
  return found;
}

/// Reads a date for a unit without a schedule, which may have its due times
/// from the scheduled job that triggers it. The published schedules that have
/// its latest due time decide, and else its run on that day.
reading time_on_day(const std::string& date, const view& all,
                    const std::vector<run_record>& runs) {
  auto last_us = latest_due_time(runs);
  auto midnight_us = internal::parse_date(date);
  std::set<std::string_view> schedules{""};
  std::set<std::int64_t> found;
  for (auto& who : all.members)
    if (last_us != 0 && schedules.insert(who.schedule).second)
      if (auto times = schedule::from_text(who.schedule);
          times && times->latest(last_us) == last_us)
        if (auto got = internal::parse_due(date, &*times))
          found.insert(*got);
  // Nothing shows whether midnight in UTC has come from a date or a schedule.
  // It counts as a date, but must not make another night seem done.
  auto is_done = std::ranges::any_of(runs, [midnight_us](auto& run) {
    return is_success(run.ending) && run.note.due_us == midnight_us;
  });
  if (internal::is_midnight(last_us) && is_done)
    found.insert(midnight_us);
  else if (internal::is_midnight(last_us) || found.size() != 1)
    found = times_on_day(midnight_us, runs);
  if (found.size() > 1)
    return internal::fail_with(ec::invalid_argument, name_one_of(date, found));
  return found.empty() ? midnight_us : *found.begin();
}

/// Whether `id` is that of the schedule on which each date is its own due time.
bool is_daily_midnight(std::int64_t id) {
  return std::ranges::any_of(std::array{"UTC", "Etc/UTC"}, [id](auto* zone) {
    auto times = schedule::parse("@daily", zone);
    return times.index() == 0 && std::get<schedule>(times).id() == id;
  });
}

/// Whether a run has got this midnight in UTC from a schedule, on which it may
/// belong to the day before.
bool was_time_of_schedule(std::int64_t midnight_us,
                          const std::vector<run_record>& runs) {
  return std::ranges::any_of(runs, [midnight_us](const run_record& run) {
    auto& x = run.note.standing;
    return run.note.due_us == midnight_us && x && x->owed_us != 0
           && !is_daily_midnight(x->schedule);
  });
}

} // namespace

std::string known_times(const backend::row& record, std::int64_t now_us) {
  std::map<std::int64_t, std::string> times;
  for (auto& run : runs_of(record, now_us))
    if (run.note.due_us != 0 && !internal::is_mark(run.ending)
        && times.size() < 10)
      times.emplace(run.note.due_us, to_string(run.ending));
  if (auto x = past_of(record, now_us).standing; x.owed_us != 0)
    times.emplace(x.owed_us, x.owed_us > now_us  ? "not due yet"
                             : x.covered_us == 0 ? "not run"
                                                 : "covered by a later run");
  std::string text;
  for (auto& [time_us, ending] : times)
    text.append(text.empty() ? "; its history knows " : ", ")
      .append(due_text(time_us) + " (" + ending + "; here "
              + internal::local_due_text(time_us) + ")");
  return text;
}

std::string lies_ahead(std::int64_t due_us, std::int64_t now_us) {
  return due_text(due_us) + " lies ahead of the store's time, "
         + due_text(now_us) + "; name a time that has passed";
}

reading read_named_time(const std::string& text, const view& all,
                        const member& who,
                        const std::vector<run_record>& runs) {
  auto plain = internal::parse_due(text);
  if (!plain)
    return plain;
  auto is_date = internal::parse_date(text) != 0;
  if (who.schedule.empty())
    return is_date ? time_on_day(text, all, runs) : plain;
  auto times = schedule::from_text(who.schedule);
  if (!times)
    return internal::fail_with(
      ec::invalid_argument, "this machine cannot read the schedule "
                              + internal::printable(who.schedule)
                              + "; install its time zone (the package tzdata)");
  if (is_date)
    return time_on_day(text, *times, runs);
  auto has_run = std::ranges::any_of(
    runs, [&plain](auto& run) { return run.note.due_us == *plain; });
  return has_run ? plain : internal::parse_due(text, &*times);
}

reading read_date(std::int64_t midnight_us, const view& all,
                  const backend::row& record) {
  auto date = internal::rfc3339(midnight_us).substr(0, 10);
  unit_judge judge{all};
  auto listed = list_status_of(internal::lines_of(record, all.now_us));
  auto runs = runs_of(record, all.now_us);
  if (listed.is_removed && !judge.named().contains(record.work_id)) {
    if (!was_time_of_schedule(midnight_us, runs))
      return midnight_us;
    return internal::fail_with(
      ec::invalid_argument,
      date + " would mean " + due_text(midnight_us) + ", for which "
        + internal::printable(record.work_id)
        + " has run in its pool, perhaps on another day; this once, name "
        + date + "T12:00:00Z instead");
  }
  auto known = past_of(record, all.now_us).standing;
  if (const auto* who = member_for(all, judge, record.work_id, &record);
      who != nullptr && (!who->schedule.empty() || known.owed_us == 0)) {
    auto got = read_named_time(date, all, *who, runs);
    if (got && *got > all.now_us && !who->schedule.empty())
      return internal::fail_with(ec::invalid_argument,
                                 lies_ahead(*got, all.now_us));
    return got;
  }
  // A pool without a schedule has its due times from the job that triggers it.
  if (auto last_us = latest_due_time(runs);
      known.owed_us != 0
        ? is_daily_midnight(known.schedule)
        : last_us == 0 || internal::is_midnight(last_us) || !listed.is_of_pool)
    return midnight_us;
  return internal::fail_with(
    ec::invalid_argument,
    internal::printable(record.work_id)
      + " has its due times from a pool that is not running, so the time of "
      + date
      + " is unknown; start the pool, or name an exact time (if "
        "the job has left its pool for good, run leasehold remove first)"
      + known_times(record, all.now_us));
}

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/unit/due_reading.hpp"

#include "leasehold/schedule/calendar.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/unit/done.hpp"
#include "leasehold/unit/lateness.hpp"
#include "leasehold/unit/removal.hpp"
#include "leasehold/unit/reporter.hpp"

#include <array>
#include <map>
#include <set>

namespace leasehold::internal {

namespace {

using run_span = std::span<const history_entry>;

/// A date as it was written, and its start in UTC.
struct named_date {
  std::string text;
  store_time midnight;
};

std::unexpected<failure> names_no_time(std::string why) {
  return fail_with(ec::invalid_argument, std::move(why));
}

fallible<store_time> time_in_text(std::string_view text,
                                  const fleet::schedule* times = nullptr) {
  return parse_due(text, times).transform(to_time);
}

std::optional<store_time> latest_due_time(run_span runs) {
  std::optional<store_time> result;
  for (const auto& run : runs)
    result = later_of(result, run.due);
  return result;
}

std::unexpected<failure> name_one_of(const named_date& date,
                                     const std::set<store_time>& times) {
  auto text = date.text + " can mean";
  for (auto time : times)
    text += (time == *times.begin() ? " " : " or ") + due_text(time);
  return names_no_time(text + "; name one of these times instead of the date");
}

/// Whether a run in the history has got `due` from a date and not from a
/// schedule. Both can be midnight in UTC, and then mean different days.
bool is_named_by_date(store_time due, const fleet::schedule& times,
                      run_span runs) {
  auto is_by_date = [&](const history_entry& run) {
    if (run.due != due || !run.is_for_named_time())
      return false;
    if (!run.standing || !run.standing->due.owed)
      return true;
    return run.standing->due.schedule == times.id()
           && latest_due(times, due) != due;
  };
  return is_midnight(due) && std::ranges::any_of(runs, is_by_date);
}

/// Reads a date as the run in the history that was named by it, or was due on
/// that day in the zone of the schedule. Without one, the schedule decides.
fallible<store_time> time_on_day(const named_date& date,
                                 const fleet::schedule& times, run_span runs) {
  auto date_of = [&](store_time due) {
    return is_named_by_date(due, times, runs)
             ? due
             : to_time(date_in(times, to_us(due)));
  };
  std::set<store_time> found;
  for (const auto& run : runs)
    if (run.due && date_of(*run.due) == date.midnight)
      found.insert(*run.due);
  if (found.size() > 1)
    return name_one_of(date, found);
  // A run of the schedule is left to the schedule, which may have several times
  // on that day.
  for (auto due : found)
    if (latest_due(times, due) != due || is_named_by_date(due, times, runs))
      return due;
  auto due = time_in_text(date.text, &times);
  if (due && date_of(*due) != date.midnight)
    return names_no_time(
      date.text + " is due at " + due_text(*due)
      + ", which the history has as the next day's date; name that time "
        "instead of the date, with run --again if it has succeeded");
  return due;
}

/// The due times that the history has for a date, if no schedule gives a zone.
/// If a run is on that day only in UTC or only in this machine's zone, the date
/// may also mean a time of its own, so midnight is added.
std::set<store_time> times_on_day(store_time midnight, run_span runs) {
  auto is_on_day = [midnight](const std::string& time) {
    return time_if_set(parse_date(time.substr(0, 10))) == midnight;
  };
  std::set<store_time> found;
  for (const auto& run : runs) {
    if (!run.due)
      continue;
    auto due = *run.due;
    auto is_in_utc = is_on_day(due_text(due));
    if (!is_midnight(due) && is_on_day(local_due_text(due)) != is_in_utc)
      found.insert({due, midnight});
    else if (is_in_utc)
      found.insert(due);
  }
  return found;
}

/// The due times of a date on those published schedules that have the time
/// `last`.
std::set<store_time> times_on_schedules(const named_date& date,
                                        const fleet::view& all,
                                        store_time last) {
  std::set<std::string_view> schedules{""};
  std::set<store_time> found;
  for (const auto& who : all.members) {
    if (!schedules.insert(who.schedule).second)
      continue;
    auto times = fleet::schedule::from_text(who.schedule);
    if (!times || latest_due(*times, last) != last)
      continue;
    if (auto due = time_in_text(date.text, &*times))
      found.insert(*due);
  }
  return found;
}

/// Reads a date for a unit without a schedule, which may have its due times
/// from the scheduled job that triggers it. The published schedules that have
/// its latest due time decide, and else its run on that day.
fallible<store_time> time_on_day(const named_date& date, const fleet::view& all,
                                 run_span runs) {
  auto last = latest_due_time(runs);
  if (!last)
    return date.midnight;
  auto found = times_on_schedules(date, all, *last);
  // Nothing shows whether midnight in UTC has come from a date or a schedule.
  // It counts as a date, but must not make another night seem done.
  if (is_midnight(*last) && success_for(runs, date.midnight) != nullptr)
    found.insert(date.midnight);
  else if (is_midnight(*last) || found.size() != 1)
    found = times_on_day(date.midnight, runs);
  if (found.size() > 1)
    return name_one_of(date, found);
  return found.empty() ? date.midnight : *found.begin();
}

/// Whether the unit has the schedule on which each date is its own due time.
bool is_daily_midnight(const due_times& known) {
  return std::ranges::any_of(std::array{"UTC", "Etc/UTC"}, [&](auto* zone) {
    auto got = fleet::schedule::parse("@daily", zone);
    const auto* times = std::get_if<fleet::schedule>(&got);
    return times != nullptr && times->id() == known.schedule;
  });
}

/// Reads a date for a unit that has left its pool. A run may have got that
/// midnight in UTC from a schedule, on which it may belong to the day before.
fallible<store_time> date_after_removal(const named_date& date,
                                        const std::string& work_id,
                                        run_span runs) {
  auto was_scheduled = std::ranges::any_of(runs, [&](const history_entry& run) {
    return run.due == date.midnight && run.standing && run.standing->due.owed
           && !is_daily_midnight(run.standing->due);
  });
  if (!was_scheduled)
    return date.midnight;
  return names_no_time(
    date.text + " would mean " + due_text(date.midnight) + ", for which "
    + printable(work_id)
    + " has run in its pool, perhaps on another day; this once, name "
    + date.text + "T12:00:00Z instead");
}

/// Whether a date means its midnight in UTC for a unit whose pool is not
/// running.
bool takes_plain_dates(const due_times& known, const list_status& listed,
                       run_span runs) {
  if (known.owed)
    return is_daily_midnight(known);
  // A pool without a schedule has its due times from the job that triggers it.
  auto last = latest_due_time(runs);
  return !last || is_midnight(*last) || !listed.is_of_pool;
}

/// The calendar of a unit's newest success, or else of its unfinished run.
std::optional<calendar> calendar_in(const unit_ledger& ledger, store_time now) {
  if (ledger.calendar.empty())
    return calendar::from_text(ledger.origin.calendar);
  auto known = calendar::from_text(ledger.calendar);
  auto done = ledger.done.last_until(now + most_ahead);
  return done ? calendar_for(std::move(known), *done) : known;
}

/// The times for which a run has begun, as far as the ledger knows, and which
/// lie on a date in some zone.
std::set<store_time> times_begun_near(store_time midnight,
                                      const unit_ledger& ledger) {
  const time_range near{midnight - most_ahead,
                        midnight + date_margin - duration{1}};
  std::set<store_time> found;
  if (auto due = ledger.unfinished_time();
      due && *due >= near.first && *due <= near.last)
    found.insert(*due);
  for (const auto* all : {&ledger.done, &ledger.dropped})
    for (auto due = all->last_until(near.last); due && *due >= near.first;
         due = all->last_until(*due - duration{1}))
      found.insert(*due);
  return found;
}

/// Reads a date by the calendar that the ledger has. An expression may have
/// changed since that date, so a run that was for it comes first. Without
/// `is_in_force`, only such a run counts.
std::optional<fallible<store_time>> time_by_ledger(const named_date& date,
                                                   const unit_ledger& ledger,
                                                   store_time now,
                                                   bool is_in_force) {
  auto times = calendar_in(ledger, now);
  if (!times)
    return std::nullopt;
  fallible<store_time> own = date.midnight;
  if (times->cron() != nullptr)
    own = time_in_text(date.text, times->cron());
  else if (!times->has_dates())
    own = names_no_time(date.text + " has a due time for each hour; name one, "
                        + "such as " + due_text(times->next(date.midnight)));
  std::set<store_time> found;
  // Nothing tells the zone of a time from an earlier expression.
  std::set<store_time> in_doubt;
  for (auto due : times_begun_near(date.midnight, ledger))
    if (auto its = calendar_for(times, due).value_or(*times);
        its.date_of(due) == date.midnight)
      found.insert(due);
    else if (!its.has(due))
      in_doubt.insert(due);
  auto first = found.empty() ? date.midnight : *found.begin();
  if (found.size() == 1 && (own || !times->has(first)))
    return first;
  if (!is_in_force)
    return std::nullopt;
  if (!own || found.contains(*own) || (found.empty() && in_doubt.empty()))
    return own;
  found.merge(in_doubt);
  found.insert(*own);
  return name_one_of(date, found);
}

/// A pool's schedule has the time `own` on a date. If no run has begun for it,
/// one may have for that date in the zone of an earlier expression.
fallible<store_time> time_in_any_zone(const named_date& date, store_time own,
                                      const fleet::schedule& times,
                                      const unit_ledger& ledger) {
  auto begun = times_begun_near(date.midnight, ledger);
  if (begun.contains(own))
    return own;
  std::set found{own};
  for (auto due : begun) {
    if (latest_due(times, due) == due)
      continue;
    auto has_own
      = due == ledger.unfinished_time() && !ledger.origin.calendar.empty();
    auto its = calendar_for(
      calendar::from_text(has_own ? ledger.origin.calendar : ledger.calendar),
      due);
    if (its && !its->has(due))
      found.insert(due);
    else if (its && its->date_of(due) == date.midnight)
      return due;
  }
  return found.size() == 1 ? fallible<store_time>{own}
                           : name_one_of(date, found);
}

} // namespace

std::string known_times(const backend::row& record, store_time now) {
  std::map<store_time, std::string> times;
  for (const auto& run : shown_history_of(record, now))
    if (run.due && !run.is_mark() && times.size() < 10)
      times.emplace(*run.due, to_string(run.ending));
  if (auto x = past_of(record, now).standing.due; x.owed)
    times.emplace(*x.owed, x.owed > now ? "not due yet"
                           : x.covered  ? "covered by a later run"
                                        : "not run");
  std::string text;
  for (const auto& [time, ending] : times)
    text.append(text.empty() ? "; its history knows " : ", ")
      .append(due_text(time) + " (" + ending + "; here " + local_due_text(time)
              + ")");
  return text;
}

fallible<store_time> refuse_if_ahead(store_time due, store_time now) {
  if (due <= now)
    return due;
  return names_no_time(due_text(due) + " lies ahead of the store's time, "
                       + due_text(now) + "; name a time that has passed");
}

fallible<store_time> read_named_time(const std::string& text,
                                     const fleet::view& all,
                                     const fleet::member& who,
                                     const backend::row& record) {
  auto plain = time_in_text(text);
  if (!plain)
    return plain;
  auto runs = shown_history_of(record, to_time(all.now_us));
  auto midnight = time_if_set(parse_date(text));
  if (who.schedule.empty())
    return midnight ? time_on_day({text, *midnight}, all, runs) : plain;
  auto times = fleet::schedule::from_text(who.schedule);
  if (!times)
    return names_no_time("this machine cannot read the schedule "
                         + printable(who.schedule)
                         + "; install its time zone (the package tzdata)");
  if (midnight) {
    const named_date date{text, *midnight};
    auto ledger = past_of(record, to_time(all.now_us)).ledger;
    return time_on_day(date, *times, runs).and_then([&](store_time own) {
      return time_in_any_zone(date, own, *times,
                              ledger.value_or(unit_ledger{}));
    });
  }
  auto has_run = std::ranges::any_of(
    runs, [&plain](const history_entry& run) { return run.due == *plain; });
  return has_run ? plain : time_in_text(text, &*times);
}

fallible<store_time> read_date(store_time midnight, const fleet::view& all,
                               const backend::row& record) {
  auto now = to_time(all.now_us);
  auto past = past_of(record, now);
  auto is_in_pool
    = !past.off_list
      && unit_reporter{all}.member_for(record.work_id, &record) != nullptr;
  if (past.ledger && !is_in_pool)
    if (auto due = time_by_ledger({night_name(midnight), midnight},
                                  *past.ledger, now, !past.off_list))
      return std::move(*due);
  return read_date_in_pool(midnight, all, record);
}

fallible<store_time> read_date_in_pool(store_time midnight,
                                       const fleet::view& all,
                                       const backend::row& record) {
  const named_date date{night_name(midnight), midnight};
  auto now = to_time(all.now_us);
  const unit_reporter reporter{all};
  auto listed = list_status_of(record, now);
  auto runs = shown_history_of(record, now);
  if (listed.is_removed && !reporter.named().contains(record.work_id))
    return date_after_removal(date, record.work_id, runs);
  auto known = past_of(record, now).standing.due;
  const auto* who = reporter.member_for(record.work_id, &record);
  if (who != nullptr && !who->schedule.empty())
    return read_named_time(date.text, all, *who, record)
      .and_then([now](store_time due) { return refuse_if_ahead(due, now); });
  if (who != nullptr && !known.owed)
    return read_named_time(date.text, all, *who, record);
  if (takes_plain_dates(known, listed, runs))
    return midnight;
  return names_no_time(
    printable(record.work_id)
    + " has its due times from a pool that is not running, so the time of "
    + date.text
    + " is unknown; start the pool, or name an exact time (if "
      "the job has left its pool for good, run leasehold remove first)"
    + known_times(record, now));
}

} // namespace leasehold::internal

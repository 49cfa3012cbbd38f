// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet_actor/named_time.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/removal.hpp"
#include "leasehold/fleet/standing.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/schedule/due_text.hpp"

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

using reading = std::variant<std::int64_t, std::string>;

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
    return name_one_of(date, found);
  // A run of the schedule is left to the schedule, which may have several times
  // on that day.
  for (auto due_us : found)
    if (times.latest(due_us) != due_us || is_named_by_date(due_us, times, runs))
      return due_us;
  auto got = internal::parse_due(date, &times);
  if (auto* due_us = std::get_if<std::int64_t>(&got);
      due_us != nullptr && date_of(*due_us) != midnight_us)
    return date + " is due at " + due_text(*due_us)
           + ", which the history has as the next day's date; name that time "
             "instead of the date, with run --again if it has succeeded";
  return got;
}

/// Reads a date for a unit without a schedule, which may have its due times
/// from the scheduled job that triggers it. The published schedules that have
/// its latest due time decide, and else its run on that day in UTC.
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
        if (auto got = internal::parse_due(date, &*times); got.index() == 0)
          found.insert(std::get<std::int64_t>(got));
  // Nothing shows whether midnight in UTC has come from a date or a schedule.
  // It counts as a date, but must not make another night seem done.
  if (internal::is_midnight(last_us)) {
    if (std::ranges::none_of(runs, [midnight_us](auto& run) {
          return is_success(run.ending) && run.note.due_us == midnight_us;
        }))
      found.clear();
    else
      found.insert(midnight_us);
  } else if (found.size() == 1) {
    return *found.begin();
  } else {
    found.clear();
  }
  constexpr auto day_us = duration{std::chrono::days{1}}.count();
  for (auto& run : runs)
    if (run.note.due_us - run.note.due_us % day_us == midnight_us)
      found.insert(run.note.due_us);
  if (found.size() > 1)
    return name_one_of(date, found);
  return found.empty() ? midnight_us : *found.begin();
}

/// Whether `id` is that of the schedule on which each date is its own due time.
bool is_daily_midnight(std::int64_t id) {
  return std::ranges::any_of(std::array{"UTC", "Etc/UTC"}, [id](auto* zone) {
    auto times = schedule::parse("@daily", zone);
    return times.index() == 0 && std::get<schedule>(times).id() == id;
  });
}

/// Lists the due times that a unit's record knows, for an operator to choose.
std::string known_times(const backend::row& record, std::int64_t now_us) {
  std::map<std::int64_t, std::string> times;
  for (auto& run : runs_of(record, now_us))
    if (run.note.due_us != 0 && !is_mark(run.ending) && times.size() < 10)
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
  auto* time_us = std::get_if<std::int64_t>(&plain);
  if (time_us == nullptr)
    return plain;
  auto is_date = internal::parse_date(text) != 0;
  if (who.schedule.empty())
    return is_date ? time_on_day(text, all, runs) : plain;
  auto times = schedule::from_text(who.schedule);
  if (!times)
    return "this machine cannot read the schedule " + printable(who.schedule)
           + "; install its time zone (the package tzdata)";
  if (is_date)
    return time_on_day(text, *times, runs);
  auto has_run = std::ranges::any_of(
    runs, [time_us](auto& run) { return run.note.due_us == *time_us; });
  return has_run ? plain : internal::parse_due(text, &*times);
}

veto refuse_for_other_time(const std::string& title, const unit_past& past,
                           bool may_discard, std::int64_t due_us) {
  auto& x = past.standing;
  if (x.tried_us == due_us || !past.last)
    return {};
  auto& last = past.last->note;
  auto other = last.due_us == 0 ? "" : " for " + due_text(last.due_us);
  if (past.last->ended_us == 0)
    return {ec::lease_held, title + " is running" + other
                              + "; try again later, or wait for that run with "
                                "a longer --start-within"};
  if (may_discard)
    return {};
  if (auto own_us = past.due_of_state(); past.unfinished_us != 0)
    return {ec::invalid_argument,
            title + " has the unfinished checkpoint of "
              + due_text(past.time_of_state())
              + "; finish that run with trigger"
              + (own_us == 0 ? "" : " --due " + due_text(own_us))
              + ", or add --discard"
              + (last.is_afresh ? ""
                                : ", which also deletes the progress of all "
                                  "earlier runs, as it does not run afresh")};
  if (awaits_attempt(x) && !x.is_quarantined)
    return {ec::lease_held, title + " is to be tried again" + other
                              + "; wait for that with a longer --start-within, "
                                "or cancel it"};
  return {};
}

} // namespace

reading read_date(std::int64_t midnight_us, const view& all,
                  const backend::row& record) {
  auto date = rfc3339(midnight_us).substr(0, 10);
  unit_judge judge{all};
  auto listed = list_status_of(lines_of(record, all.now_us));
  if (listed.is_removed && !judge.named().contains(record.work_id))
    return midnight_us;
  auto runs = runs_of(record, all.now_us);
  auto known = past_of(record, all.now_us).standing;
  if (const auto* who = member_for(all, judge, record.work_id, &record);
      who != nullptr && (!who->schedule.empty() || known.owed_us == 0)) {
    auto got = read_named_time(date, all, *who, runs);
    if (auto* due_us = std::get_if<std::int64_t>(&got);
        due_us != nullptr && *due_us > all.now_us && !who->schedule.empty())
      return lies_ahead(*due_us, all.now_us);
    return got;
  }
  // A pool without a schedule has its due times from the job that triggers it.
  if (auto last_us = latest_due_time(runs);
      known.owed_us != 0
        ? is_daily_midnight(known.schedule)
        : last_us == 0 || internal::is_midnight(last_us) || !listed.is_of_pool)
    return midnight_us;
  return printable(record.work_id)
         + " has its due times from a pool that is not running, so the time of "
         + date
         + " is unknown; start the pool, or name an exact time (if "
           "the job has left its pool for good, run leasehold remove first)"
         + known_times(record, all.now_us);
}

veto name_time(const trigger_request& request, const view& all,
               const member* who, const std::string& work_id,
               const backend::row& record, transfer& call) {
  auto title = printable(work_id);
  if (who == nullptr) {
    auto last = past_of(record, all.now_us).last;
    auto due = internal::parse_due(request.due);
    auto is_exact = due.index() == 0 && internal::parse_date(request.due) == 0;
    return {ec::invalid_argument,
            "no running pool is known to have " + title
              + "; start its pool, or use run"
              + (last && last->note.is_afresh ? " --afresh" : "") + " --due "
              + (is_exact
                   ? due_text(std::get<0>(due))
                   : "with an exact time" + known_times(record, all.now_us))};
  }
  require_recent_members(all, *who, "a run for a named time");
  if (record.number != 0 && !record.history)
    reject(
      "this store keeps no history, and so no due times; apply its schema");
  auto got
    = read_named_time(request.due, all, *who, runs_of(record, all.now_us));
  if (auto* why = std::get_if<std::string>(&got))
    return {ec::invalid_argument, *why};
  call.due_us = std::get<std::int64_t>(got);
  if (call.due_us > all.now_us)
    return {ec::invalid_argument, lies_ahead(call.due_us, all.now_us)};
  if (record.number == 0)
    return {};
  if (auto why = refuse_if_done(record, call.due_us, all.now_us);
      why.code != ec::none)
    return why;
  auto past = past_of(record, all.now_us);
  // The unit is held, and its holder may yet change what is checked here. A
  // trigger is satisfied by any run with a token above `call.number`. So set
  // that below the present run's token, and no member starts another run on the
  // basis of this check.
  if (is_held(record, all.now_us))
    call.number = record.number - 1;
  call.discards = request.discards && past.unfinished_us != 0;
  return refuse_for_other_time(title, past, request.discards, call.due_us);
}

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
//
// A stored ledger is `key=value&key=value`, without the fields that are absent:
//
//     token=7&due=1803859200&since=1803866400000000&done=1801440000+86400*28
//
// All times but `since` are in seconds. Each series of `done` and `dropped` is
// GAP+STEP*COUNT or only GAP, which counts from the end of the series before.
// `calendar` is that of the newest success, and `for` that of `due`, or 1 if
// the two are equal. Version 0.7 erases these two, `owed`, `cancelled` and
// `dropped`.
#include "leasehold/unit/ledger.hpp"

#include "leasehold/support/text.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace leasehold::internal {

namespace {

constexpr duration ledger_second = std::chrono::seconds{1};
constexpr std::int64_t year_10000_s = 253'402'300'800;
constexpr store_time ledger_end{year_10000_s * ledger_second};
/// A longer calendar is not stored, so that two leave room for the due times.
constexpr std::size_t most_calendar_bytes = 700;

/// Appends `next` to `all`, as a part of the last series if it continues that.
void append_series(std::vector<time_set::series>& all, time_set::series next) {
  if (next.count == 1)
    next.step = duration::zero();
  if (all.empty())
    return all.push_back(next);
  auto gap = next.first - all.back().last();
  auto fits = [gap](auto& x) { return x.count == 1 || x.step == gap; };
  if (!fits(all.back()) || !fits(next))
    return all.push_back(next);
  all.back().step = gap;
  all.back().count += next.count;
}

/// How many times of a series are not after `time`.
std::int64_t count_up_to(const time_set::series& x, store_time time) {
  if (time < x.first)
    return 0;
  return time >= x.last() ? x.count : (time - x.first) / x.step + 1;
}

/// How many times of a series are before `time`.
std::int64_t count_before(const time_set::series& x, store_time time) {
  return count_up_to(x, time - duration{1});
}

/// `all` without the times in `gap`, and then with `gap.first` if `adds`.
std::vector<time_set::series> with_gap(const std::vector<time_set::series>& all,
                                       time_range gap, bool adds) {
  std::vector<time_set::series> result;
  for (const auto& x : all)
    if (auto count = count_before(x, gap.first); count > 0)
      append_series(result, {x.first, x.step, count});
  if (adds)
    append_series(result, {gap.first});
  for (const auto& x : all)
    if (auto gone = count_up_to(x, gap.last); gone < x.count)
      append_series(result, {x.first + gone * x.step, x.step, x.count - gone});
  return result;
}

std::string series_text(const time_set& x) {
  std::string text;
  store_time end{};
  for (const auto& each : x.all) {
    text.append(text.empty() ? "" : ",")
      .append(std::to_string((each.first - end) / ledger_second));
    if (each.count > 1)
      text.append("+")
        .append(std::to_string(each.step / ledger_second))
        .append("*")
        .append(std::to_string(each.count));
    end = each.last();
  }
  return text;
}

std::string ledger_text(const unit_ledger& x) {
  auto text = "token=" + std::to_string(x.number);
  auto add_text = [&text](std::string_view key, std::string_view value) {
    if (!value.empty())
      text.append("&").append(key).append("=").append(value);
  };
  auto add = [&](std::string_view key, std::int64_t value) {
    add_text(key, value == 0 ? "" : std::to_string(value));
  };
  auto add_calendar = [&](std::string_view key, const std::string& value) {
    if (value.size() <= most_calendar_bytes)
      add_text(key, value);
  };
  add("due", to_us(x.origin.due) / ledger_second.count());
  add("since", to_us(x.origin.since));
  add("finished", x.origin.is_finished ? 1 : 0);
  add("horizon", to_us(x.horizon) / ledger_second.count());
  add("owed", to_us(x.owed) / ledger_second.count());
  add("cancelled", to_us(x.cancelled) / ledger_second.count());
  add_calendar("calendar", x.calendar);
  auto is_same = !x.calendar.empty() && x.origin.calendar == x.calendar;
  add_calendar("for", is_same ? "1" : x.origin.calendar);
  add_text("dropped", series_text(x.dropped));
  add_text("done", series_text(x.done));
  return text;
}

/// Returns 0 for anything but a number from 1 to `most`.
std::int64_t number_up_to(std::string_view text, std::int64_t most) {
  auto number = parse_number<std::int64_t>(text).value_or(0);
  return number > 0 && number <= most ? number : 0;
}

/// Reads a time that is stored as a count of `unit`.
std::optional<store_time> time_in_ledger(std::string_view text, duration unit) {
  auto count = number_up_to(text, ledger_end.time_since_epoch() / unit);
  return if_set(store_time{count * unit});
}

/// Returns false if a series is damaged.
bool read_series(std::string_view text, time_set& to) {
  to = {};
  for (store_time end{}; !text.empty();) {
    auto item = take_until(text, ",");
    auto seconds_left = (ledger_end - end) / ledger_second;
    auto gap = number_up_to(take_until(item, "+"), seconds_left);
    time_set::series x{end + gap * ledger_second};
    if (!item.empty()) {
      auto step = number_up_to(take_until(item, "*"), year_10000_s);
      x.step = step * ledger_second;
      x.count
        = step == 0 ? 0 : number_up_to(item, (seconds_left - gap) / step + 1);
    }
    if (gap == 0 || x.count == 0)
      return false;
    append_series(to.all, x);
    end = x.last();
  }
  return true;
}

void add_unaccounted(unit_ledger& to, const history_entry& run,
                     bool had_state) {
  auto due = run.due.and_then([](store_time x) {
    return if_set(std::chrono::floor<std::chrono::seconds>(x));
  });
  auto from = to.origin;
  auto is_other_time = due && due != from.due;
  if (!had_state || from.is_finished || run.has_discarded || is_other_time)
    from = {due};
  if (!from.since)
    from.since = if_set(run.began);
  // A holder that has died just after it cleared the checkpoint has not begun
  // that checkpoint's time anew.
  auto stays_dropped = !due && from.due && to.dropped.contains(*from.due);
  to.begin(run.number, from);
  if (stays_dropped)
    to.dropped.insert(*from.due);
  if (is_success(run.ending))
    to.succeed(due, run.state_bytes != 0);
}

/// Notes the times whose checkpoints the history shows as discarded, since
/// version 0.7 does not keep them in the ledger.
void add_dropped(unit_ledger& to, std::span<const history_entry> entries) {
  time_set found;
  for (const auto& run : entries) {
    // A reset forgets the times of a clock that was ahead.
    if (run.ending == run_ending::reset)
      found.erase({run.began, ledger_end});
    if (run.is_mark() || !run.due)
      continue;
    found.erase({*run.due, *run.due});
    // Without a due time, the note has the start of a run instead.
    auto time = time_if_set(run.note.discarded_us);
    if (time && time < run.due
        && time == std::chrono::floor<std::chrono::seconds>(*time))
      found.insert(*time);
  }
  for (const auto& x : found.all)
    for (std::int64_t i = 0; i < x.count; ++i)
      if (auto time = x.first + i * x.step; !to.done.contains(time))
        to.dropped.insert(time);
}

} // namespace

bool time_set::contains(store_time time) const {
  return std::ranges::any_of(all, [time](const series& x) {
    return count_before(x, time) != count_up_to(x, time);
  });
}

std::optional<store_time> time_set::last_until(store_time time) const {
  for (const auto& x : all | std::views::reverse)
    if (auto count = count_up_to(x, time); count > 0)
      return x.first + (count - 1) * x.step;
  return std::nullopt;
}

void time_set::insert(store_time time) {
  all = with_gap(all, {time, time}, true);
}

void time_set::erase(time_range times) {
  all = with_gap(all, times, false);
}

bool unit_ledger::is_damaged() const {
  return horizon >= ledger_end;
}

void unit_ledger::begin(std::int64_t token, const state_origin& from) {
  number = token;
  origin = from;
  if (!from.due)
    return;
  for (auto* times : {&done, &dropped})
    if (times->contains(*from.due))
      times->erase({*from.due, *from.due});
  if (cancelled == from.due)
    cancelled.reset();
}

void unit_ledger::succeed(std::optional<store_time> due, bool keeps_state) {
  if (due) {
    // Runs under a clock that was ahead must not keep their calendar in force.
    auto is_newest = due >= done.last_until(ledger_end) || due == owed;
    if (is_newest && due == origin.due && !origin.calendar.empty())
      calendar = origin.calendar;
    done.insert(*due);
  }
  origin = keeps_state ? state_origin{.due = due, .is_finished = true}
                       : state_origin{};
}

std::string encode_ledger(unit_ledger x) {
  auto& done = x.done.all;
  auto& dropped = x.dropped.all;
  for (;;) {
    if (auto text = ledger_text(x); text.size() <= backend::max_standing_bytes)
      return text;
    auto is_done_older
      = dropped.empty()
        || (!done.empty() && done[0].last() < dropped[0].last());
    auto& all = is_done_older ? done : dropped;
    x.horizon = later_of(x.horizon, all.front().last() + ledger_second);
    all.erase(all.begin());
  }
}

unit_ledger decode_ledger(std::string_view text) {
  unit_ledger x;
  auto is_whole = true;
  while (!text.empty()) {
    auto value = take_until(text, "&");
    auto key = take_until(value, "=");
    if (key == "token")
      x.number = number_up_to(value, INT64_MAX);
    else if (key == "due")
      x.origin.due = time_in_ledger(value, ledger_second);
    else if (key == "since")
      x.origin.since = time_in_ledger(value, duration{1});
    else if (key == "finished")
      x.origin.is_finished = value == "1";
    else if (key == "horizon")
      x.horizon = time_in_ledger(value, ledger_second);
    else if (key == "owed")
      x.owed = time_in_ledger(value, ledger_second);
    else if (key == "cancelled")
      x.cancelled = time_in_ledger(value, ledger_second);
    else if (key == "calendar")
      x.calendar = value;
    else if (key == "for")
      x.origin.calendar = value == "1" ? std::string_view{x.calendar} : value;
    else if (key == "dropped")
      is_whole &= read_series(value, x.dropped);
    else if (key == "done")
      is_whole &= read_series(value, x.done);
  }
  if (!is_whole)
    x.horizon = ledger_end;
  return x;
}

bool may_have_begun(const history_entry& run, std::uint64_t found_bytes) {
  auto has_noted_start = run.due || run.standing || run.note.is_afresh;
  if (has_noted_start || run.state_bytes != found_bytes)
    return true;
  auto is_blank = run.ending != run_ending::failed && is_failure(run.ending)
                  && run.updated == run.began;
  return !is_blank && run.ending != run_ending::running;
}

void add_history(unit_ledger& to, std::span<const history_entry> entries) {
  if (!entries.empty() && entries.front().is_detached)
    entries = entries.subspan(1);
  if (entries.empty())
    return;
  // A full history may have dropped runs that the ledger lacks. The reader's
  // own grant may have no entry.
  auto has_gap = entries.size() + 1 >= backend::default_history_runs
                 && entries.front().number > to.number;
  // If the ledger knows of a state, the first entry has found that one.
  auto found_bytes
    = to.origin == state_origin{} ? 0 : entries.front().state_bytes;
  for (const auto& run : entries) {
    auto is_work = !run.is_mark() && !run.note.is_lock;
    if (run.number > to.number && is_work && may_have_begun(run, found_bytes)) {
      if (run.due && std::exchange(has_gap, false))
        to.horizon = later_of(to.horizon, run.due);
      add_unaccounted(to, run, found_bytes != 0);
    }
    found_bytes = run.state_bytes;
  }
  add_dropped(to, entries);
}

} // namespace leasehold::internal

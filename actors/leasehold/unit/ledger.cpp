// SPDX-License-Identifier: Apache-2.0
//
// A standing is `key=value&key=value`, without the fields that are 0:
//
//     token=7&due=1803859200&since=1803866400000000&done=1801440000+86400*28
//
// `due`, `horizon` and `done` are in seconds. Each series of `done` is
// GAP+STEP*COUNT or only GAP, which counts from the end of the series before.
#include "leasehold/unit/ledger.hpp"

#include "leasehold/support/text.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

namespace {

constexpr std::int64_t one_second_us = 1'000'000;
constexpr std::int64_t year_10000_s = 253'402'300'800;

/// Appends `next` to `all`, as a part of the last series if it continues that.
void append_series(std::vector<time_set::series>& all, time_set::series next) {
  if (next.count == 1)
    next.step_us = 0;
  auto gap_us = all.empty() ? 0 : next.first_us - all.back().last_us();
  auto fits = [gap_us](auto& x) { return x.count == 1 || x.step_us == gap_us; };
  if (all.empty() || !fits(all.back()) || !fits(next))
    return all.push_back(next);
  all.back().step_us = gap_us;
  all.back().count += next.count;
}

/// How many times of a series are before `time_us`.
std::int64_t count_before(const time_set::series& x, std::int64_t time_us) {
  return time_us <= x.first_us   ? 0
         : time_us > x.last_us() ? x.count
                                 : (time_us - 1 - x.first_us) / x.step_us + 1;
}

/// `all` without the times from `first_us` to `last_us`, and then with
/// `first_us` if `adds`.
std::vector<time_set::series> with_gap(const std::vector<time_set::series>& all,
                                       std::int64_t first_us,
                                       std::int64_t last_us, bool adds) {
  std::vector<time_set::series> result;
  for (const auto& x : all)
    if (auto count = count_before(x, first_us); count > 0)
      append_series(result, {x.first_us, x.step_us, count});
  if (adds)
    append_series(result, {first_us});
  for (const auto& x : all)
    if (auto gone
        = x.last_us() <= last_us ? x.count : count_before(x, last_us + 1);
        gone < x.count)
      append_series(result,
                    {x.first_us + gone * x.step_us, x.step_us, x.count - gone});
  return result;
}

std::string ledger_text(const unit_ledger& x) {
  auto text = "token=" + std::to_string(x.number);
  auto add = [&text](std::string_view key, std::int64_t value) {
    if (value != 0)
      text.append("&").append(key).append("=").append(std::to_string(value));
  };
  add("due", x.origin.due_us / one_second_us);
  add("since", x.origin.since_us);
  add("finished", x.origin.is_finished ? 1 : 0);
  add("horizon", x.horizon_us / one_second_us);
  std::int64_t end_us = 0;
  for (const auto& each : x.done.all) {
    text.append(end_us == 0 ? "&done=" : ",")
      .append(std::to_string((each.first_us - end_us) / one_second_us));
    if (each.count > 1)
      text.append("+")
        .append(std::to_string(each.step_us / one_second_us))
        .append("*")
        .append(std::to_string(each.count));
    end_us = each.last_us();
  }
  return text;
}

/// Returns 0 for anything but a number from 1 to `most`.
std::int64_t number_up_to(std::string_view text, std::int64_t most) {
  auto number = internal::parse_number<std::int64_t>(text).value_or(0);
  return number > 0 && number <= most ? number : 0;
}

/// Returns false if a series is damaged.
bool read_series(std::string_view text, time_set& to) {
  to = {};
  for (std::int64_t end = 0; !text.empty();) {
    auto item = internal::take_until(text, ",");
    auto gap
      = number_up_to(internal::take_until(item, "+"), year_10000_s - end);
    time_set::series x{(end + gap) * one_second_us};
    if (!item.empty()) {
      auto step = number_up_to(internal::take_until(item, "*"), year_10000_s);
      x.step_us = step * one_second_us;
      x.count = step == 0
                  ? 0
                  : number_up_to(item, (year_10000_s - end - gap) / step + 1);
    }
    if (gap == 0 || x.count == 0)
      return false;
    append_series(to.all, x);
    end = x.last_us() / one_second_us;
  }
  return true;
}

void add_unaccounted(unit_ledger& to, const run_record& run, bool had_state) {
  auto from = to.origin;
  auto due_us = run.note.due_us - run.note.due_us % one_second_us;
  if (!had_state || from.is_finished || run.note.discarded_us != 0
      || (due_us != 0 && due_us != from.due_us))
    from = {due_us};
  if (from.since_us == 0)
    from.since_us = run.began_us;
  to.begin(run.number, from);
  if (is_success(run.ending))
    to.succeed(due_us, run.state_bytes != 0);
}

} // namespace

bool time_set::contains(std::int64_t time_us) const {
  return std::ranges::any_of(all, [time_us](const series& x) {
    return count_before(x, time_us) != count_before(x, time_us + 1);
  });
}

void time_set::insert(std::int64_t time_us) {
  all = with_gap(all, time_us, time_us, true);
}

void time_set::erase(std::int64_t first_us, std::int64_t last_us) {
  all = with_gap(all, first_us, last_us, false);
}

void unit_ledger::begin(std::int64_t token, const state_origin& from) {
  number = token;
  origin = from;
  if (done.contains(from.due_us))
    done.erase(from.due_us, from.due_us);
}

void unit_ledger::succeed(std::int64_t due_us, bool keeps_state) {
  if (due_us != 0)
    done.insert(due_us);
  origin = keeps_state ? state_origin{due_us, 0, true} : state_origin{};
}

std::string encode_ledger(unit_ledger x) {
  auto& all = x.done.all;
  for (;; all.erase(all.begin())) {
    if (auto text = ledger_text(x); text.size() <= backend::max_standing_bytes)
      return text;
    x.horizon_us
      = std::max(x.horizon_us, all.front().last_us() + one_second_us);
  }
}

unit_ledger decode_ledger(std::string_view text) {
  unit_ledger x;
  auto is_whole = true;
  while (!text.empty()) {
    auto value = internal::take_until(text, "&");
    auto key = internal::take_until(value, "=");
    auto time_us = number_up_to(value, year_10000_s) * one_second_us;
    if (key == "token")
      x.number = number_up_to(value, INT64_MAX);
    else if (key == "due")
      x.origin.due_us = time_us;
    else if (key == "since")
      x.origin.since_us = number_up_to(value, year_10000_s * one_second_us);
    else if (key == "finished")
      x.origin.is_finished = value == "1";
    else if (key == "horizon")
      x.horizon_us = time_us;
    else if (key == "done")
      is_whole = read_series(value, x.done);
  }
  if (!is_whole)
    x.horizon_us = year_10000_s * one_second_us;
  return x;
}

bool may_have_begun(const run_record& run, std::uint64_t found_bytes) {
  if (run.note.due_us != 0 || run.note.standing || run.note.is_afresh)
    return true;
  auto is_blank = run.ending != run_ending::failed && is_failure(run.ending)
                  && run.updated_us == run.began_us;
  return run.state_bytes != found_bytes
         || !(is_blank || run.ending == run_ending::running);
}

void add_history(unit_ledger& to, std::span<const run_record> lines) {
  if (!lines.empty() && lines.front().is_detached)
    lines = lines.subspan(1);
  // A full history may have dropped runs that the ledger lacks. The reader's
  // own grant may have no line.
  auto has_gap = lines.size() + 1 >= backend::default_history_runs
                 && lines.front().number > to.number;
  // If the ledger knows of a state, the first line has found that one.
  auto found_bytes = lines.empty() || to.origin == state_origin{}
                       ? 0
                       : lines.front().state_bytes;
  for (const auto& run : lines) {
    if (run.number > to.number && !internal::is_mark(run.ending)
        && !run.note.is_lock && may_have_begun(run, found_bytes)) {
      if (run.note.due_us != 0 && std::exchange(has_gap, false))
        to.horizon_us = std::max(to.horizon_us, run.note.due_us);
      add_unaccounted(to, run, found_bytes != 0);
    }
    found_bytes = run.state_bytes;
  }
}

} // namespace leasehold::fleet

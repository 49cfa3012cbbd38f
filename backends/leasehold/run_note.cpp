// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run_note.hpp"

#include "leasehold/support/enum_names.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <charconv>
#include <concepts>
#include <deque>

namespace leasehold {

namespace {

/// Notes up to 0.6 have `cancelled` and `corrected` here instead of in `end`.
constexpr std::string_view exact_ending_key = "mark";

/// Calls `f` with the key and the value of each field. Fields with free text
/// come last, because they get only the room that is left.
template <class Note, class F>
void each_note_field(Note& x, F&& f) {
  f("end", x.ending);
  f("exit", x.exit_code);
  f("signal", x.signal);
  f("progress", x.progress);
  f("rerun", x.rerun);
  f("due", x.due_us);
  f("next", x.next_us);
  f("period", x.period);
  f("late", x.late_after);
  f("attempt", x.attempt);
  f("skipped", x.skipped);
  f("since", x.skipped_us);
  f("unstarted", x.is_unstarted);
  f("overdue", x.is_overdue);
  f("afresh", x.is_afresh);
  f("list", x.list);
  f("removed", x.is_removed);
  f("place", x.is_place);
  f("lock", x.is_lock);
  f("discarded", x.discarded_us);
  f("dry", x.is_dry_run);
  f("stuck", x.is_stuck);
  f("left", x.given_up_us);
  f("every", x.every);
  f("standing", x.standing);
  f("pool", x.pool);
  f("by", x.by);
  f("reason", x.reason);
  f("detail", x.detail);
  f("output", x.output);
}

constexpr std::int64_t second_us = 1'000'000;

/// Calls `f` with each field of a `unit_standing` that is stored by position,
/// and with the divisor for storing it (1000 for milliseconds). The struct is
/// stored as one comma-separated value: these fields first, then the ranges of
/// `settled`. A single value cannot get mixed up when the store joins two
/// encoded notes of one run.
template <class Standing, class F>
void each_positional_field(Standing& x, F&& f) {
  for (auto* count : {&x.failures, &x.attempts, &x.state})
    f(*count, 1);
  for (auto* flag :
       {&x.is_open, &x.has_given_up, &x.is_quarantined, &x.is_triggered})
    f(*flag, 1);
  f(x.pause, 1000);
  f(x.offset, 1000);
  f(x.schedule, 1);
  for (auto* time : {&x.owed_us, &x.tried_us, &x.covered_us})
    f(*time, second_us);
}

/// The fields that follow the positional ones, each stored as a comma, a letter
/// and a number. Earlier versions read such an item as 0.
template <class Standing, class F>
void each_lettered_field(Standing& x, F&& f) {
  f('s', x.spent_attempts, 1);
  f('g', x.had_given_up, 1);
  f('q', x.quarantine_limit, 1);
  f('h', x.failed_on, 1);
  f('t', x.failed_after, second_us);
  f('m', x.missed_us, second_us);
  f('n', x.is_named, 1);
}

std::string encode_unit_standing(const unit_standing& x) {
  std::string text;
  auto add = [&text](auto value, std::int64_t unit) {
    auto number = duration{value}.count() / unit;
    text.append(number == 0 ? "" : std::to_string(number)).append(",");
  };
  each_positional_field(x, add);
  for (std::size_t i = 0; i < std::min(x.settled.size(), x.max_stretches);
       ++i) {
    add(x.settled[i].first, second_us);
    add(x.settled[i].second, second_us);
  }
  text.resize(std::max<std::size_t>(text.find_last_not_of(',') + 1, 1));
  auto add_lettered = [&text](char letter, auto value, std::int64_t unit) {
    if (auto number = duration{value}.count() / unit; number != 0)
      text.append({',', letter}).append(std::to_string(number));
  };
  each_lettered_field(x, add_lettered);
  for (auto [letter, tokens] :
       {std::pair{'c', &x.crashes}, {'a', &x.crashed_attempts}})
    for (std::size_t i = 0; i < std::min(tokens->size(), x.max_crashes); ++i)
      add_lettered(letter, (*tokens)[i], 1);
  return text;
}

/// Writes `key=value&key=value`, without the fields that have their default.
struct note_writer {
  std::string text;

  void add(std::string_view key, const std::string& value) {
    if (text.size() + key.size() + value.size() + 2 <= internal::max_note_bytes)
      text.append(text.empty() ? "" : "&")
        .append(key)
        .append("=")
        .append(value);
  }

  void operator()(std::string_view key, run_ending x) {
    if (x != run_ending::running)
      add(key, to_string(x));
  }

  void operator()(std::string_view key, std::integral auto x) {
    if (x != 0)
      add(key, std::to_string(x));
  }

  void operator()(std::string_view key, duration x) {
    if (x > duration::zero())
      add(key, internal::format_duration(x));
  }

  void operator()(std::string_view key, const std::optional<unit_standing>& x) {
    if (x)
      add(key, encode_unit_standing(*x));
  }

  void operator()(std::string_view key, const std::optional<std::int32_t>& x) {
    if (x)
      add(key, std::to_string(*x));
  }

  void operator()(std::string_view key, const std::optional<run_progress>& x) {
    if (x)
      add(key, std::to_string(x->done) + '/' + std::to_string(x->total));
  }

  void operator()(std::string_view key, const std::string& x) {
    if (x.empty())
      return;
    auto keeps_end = key == "output";
    std::string value;
    // The encoded size of each character in `value`.
    std::deque<std::size_t> sizes;
    auto is_too_long = [&](std::size_t size) {
      return text.size() + key.size() + 2 + size > internal::max_note_bytes;
    };
    for (std::string_view rest = x; !rest.empty();) {
      auto size = internal::decode_utf8(rest).size;
      std::string next;
      for (auto c : size == 0 ? "?" : rest.substr(0, size))
        next += c < ' ' || c > '~' || c == '%' || c == '&'
                  ? internal::percent_escape(c)
                  : std::string{c};
      if (!keeps_end && is_too_long(value.size() + next.size()))
        break;
      value += next;
      for (sizes.push_back(next.size());
           !value.empty() && is_too_long(value.size()); sizes.pop_front())
        value.erase(0, sizes.front());
      rest.remove_prefix(std::max<std::size_t>(size, 1));
    }
    if (!value.empty())
      add(key, value);
  }
};

void read_note_value(std::string_view text, run_ending& to) {
  from_string(text, to);
}

template <std::integral T>
void read_note_value(std::string_view text, T& to) {
  to = internal::parse_number<T>(text).value_or(to);
}

/// Reads a time. One that is negative, or so large that arithmetic could
/// overflow, becomes 0.
void read_note_value(std::string_view text, std::int64_t& to) {
  to = internal::parse_number<std::int64_t>(text).value_or(0);
  if (to < 0 || to / 80 > internal::max_duration.count())
    to = 0;
}

void read_note_value(std::string_view text, bool& to) {
  to = text == "1";
}

void read_note_value(std::string_view text, std::optional<unit_standing>& to) {
  auto set = []<class T>(T& field, std::int64_t number, std::int64_t unit) {
    auto most = 80 * internal::max_duration.count() / unit;
    field = static_cast<T>(std::min<std::int64_t>(number, most) * unit);
  };
  auto take = [&](auto& field, std::int64_t unit) {
    std::int64_t number = 0;
    read_note_value(internal::take_until(text, ","), number);
    set(field, number, unit);
  };
  auto& x = to.emplace();
  auto lettered
    = text.substr(std::min(text.find_first_not_of(",0123456789"), text.size()));
  text.remove_suffix(lettered.size());
  each_positional_field(x, take);
  while (!text.empty() && x.settled.size() < x.max_stretches) {
    auto& range = x.settled.emplace_back();
    take(range.first, second_us);
    take(range.second, second_us);
    if (range.second == 0)
      x.settled.pop_back();
  }
  for (text = lettered; !text.empty();) {
    auto letter = text.front();
    text.remove_prefix(1);
    std::int64_t number = 0;
    take(number, 1);
    auto& tokens = letter == 'c' ? x.crashes : x.crashed_attempts;
    if ((letter == 'c' || letter == 'a') && number != 0
        && tokens.size() < x.max_crashes)
      tokens.push_back(number);
    each_lettered_field(x, [&](char name, auto& field, std::int64_t unit) {
      if (name == letter)
        set(field, number, unit);
    });
  }
}

void read_note_value(std::string_view text, duration& to) {
  to = internal::parse_duration(text).value_or(duration{0});
}

void read_note_value(std::string_view text, std::optional<std::int32_t>& to) {
  if (auto number = internal::parse_number<std::int32_t>(text))
    to = number;
}

void read_note_value(std::string_view text, std::optional<run_progress>& to) {
  to = internal::parse_progress(text);
}

void read_note_value(std::string_view text, std::string& to) {
  to = internal::percent_decode(text);
}

constexpr std::string_view json_spaces = " \t\r\n";

/// Reads the number that follows the closing quote of a JSON key, and drops its
/// fraction.
std::optional<std::uint64_t> json_count(std::string_view text) {
  auto colon = text.find_first_not_of(json_spaces);
  if (colon == text.npos || text[colon] != ':')
    return std::nullopt;
  text.remove_prefix(
    std::min(text.find_first_not_of(json_spaces, colon + 1), text.size()));
  double value = 0;
  auto got = std::from_chars(text.data(), text.data() + text.size(), value);
  if (got.ec != std::errc{} || !(value >= 0 && value < 1e19))
    return std::nullopt;
  return static_cast<std::uint64_t>(value);
}

} // namespace

LEASEHOLD_ENUM_NAMES(run_ending, "running", "succeeded", "retired", "failed",
                     "quarantined", "handed_over", "paused", "stopped",
                     "crashed", "lost", "broken", "gave_up", "skipped", "reset",
                     "scheduled", "removed", "cancelled", "corrected")

std::optional<run_progress> internal::parse_progress(std::string_view text) {
  auto read = [](std::string_view part) {
    // Spaces are allowed, because `wc -l` pads its numbers on some systems.
    part.remove_prefix(
      std::min(part.find_first_not_of(json_spaces), part.size()));
    return internal::parse_number<std::uint64_t>(
      part.substr(0, part.find_last_not_of(json_spaces) + 1));
  };
  auto slash = text.find('/');
  auto done = read(text.substr(0, slash));
  auto total = read(slash == text.npos ? "0" : text.substr(slash + 1));
  if (!done || !total)
    return std::nullopt;
  return run_progress{*done, *total};
}

std::optional<run_progress> internal::progress_in(std::string_view state) {
  if (state.starts_with("\xEF\xBB\xBF"))
    state.remove_prefix(3);
  auto pos = state.find_first_not_of(json_spaces);
  if (pos == state.npos || state[pos] != '{')
    return std::nullopt;
  std::optional<std::uint64_t> done;
  std::optional<std::uint64_t> total;
  for (std::int64_t depth = 0; pos < state.size() && !(done && total); ++pos) {
    auto c = state[pos];
    depth += c == '{' || c == '[' ? 1 : c == '}' || c == ']' ? -1 : 0;
    if (depth == 0)
      break;
    if (c != '"')
      continue;
    auto first = ++pos;
    while (pos < state.size() && state[pos] != '"')
      pos += state[pos] == '\\' ? 2u : 1u;
    if (depth != 1 || pos >= state.size())
      continue;
    auto key = state.substr(first, pos - first);
    if (auto& to = key == "done" ? done : total;
        !to && (key == "done" || key == "total"))
      to = json_count(state.substr(pos + 1));
  }
  if (!done)
    return std::nullopt;
  return run_progress{*done, total.value_or(0)};
}

run_note internal::with_start(run_note note, const run_note& start) {
  note.pool = start.pool;
  note.list = start.list;
  note.rerun = start.rerun;
  note.due_us = start.due_us;
  note.next_us = start.next_us;
  note.attempt = start.attempt;
  note.skipped = start.skipped;
  note.skipped_us = start.skipped_us;
  note.given_up_us = start.given_up_us;
  note.every = start.every;
  note.discarded_us = start.discarded_us;
  note.standing = start.standing;
  note.is_afresh = start.is_afresh;
  note.late_after = std::max(note.late_after, start.late_after);
  return note;
}

std::string internal::encode_note(const run_note& x) {
  note_writer out;
  each_note_field(x, out);
  return out.text;
}

run_note internal::decode_note(std::string_view text) {
  run_note result;
  auto exact = run_ending::running;
  // Reads the items from last to first, so that the first value of a key wins.
  while (!text.empty()) {
    auto start = text.rfind('&') + 1;
    auto item = text.substr(start);
    text = text.substr(0, start == 0 ? 0 : start - 1);
    auto key = item.substr(0, item.find('='));
    each_note_field(result, [&](std::string_view name, auto& field) {
      if (name == key && key.size() < item.size())
        read_note_value(item.substr(key.size() + 1), field);
    });
    if (key == exact_ending_key && key.size() < item.size())
      read_note_value(item.substr(key.size() + 1), exact);
  }
  if (internal::is_mark(result.ending) && internal::is_mark(exact))
    result.ending = exact;
  return result;
}

} // namespace leasehold

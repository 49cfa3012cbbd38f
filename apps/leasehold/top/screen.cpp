// SPDX-License-Identifier: Apache-2.0
#include "leasehold/top/screen.hpp"

#include "leasehold/overview/packed_runs.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/quantity.hpp"
#include "leasehold/text/runs.hpp"

#include <algorithm>
#include <array>
#include <unordered_map>
#include <utility>

namespace leasehold::app::top {

namespace {

using fleet::unit_report;

constexpr std::array sort_orders{"condition", "work", "holder", "newest"};

constexpr std::string_view key_help = R"(Keys

  Up Down k j          Move
  PgUp PgDn            Move a page; also Ctrl-B, Ctrl-F and Space
  Home End g G         First and last
  Enter Right          The unit in full, with its last runs
  Esc Left             Back; in the list, drop the filter
  / F4                 Filter by part of a work ID, holder, pool or condition
  p                    Only units in trouble, paused, or with a recent failure
  s F6                 Sort by condition, work, holder or newest run
  q F10 Ctrl-C         Quit

Conditions

  quarantined          It has failed too often, and waits for an operator
  failed               It has used up its attempts, and not succeeded since
  failing              Its last run failed
  uncovered            It should be running, and nobody holds it
  late                 Periodic work that is overdue
  paused               A pause keeps it from starting)";

using internal::is_one_of;

void add_lines(std::vector<std::string>& to, std::string_view text) {
  to.append_range(internal::split_list(text, '\n'));
}

/// Adds one line, cut to the terminal's width. `text` must already be escaped.
void add_line(std::vector<std::string>& to, const std::string& text, tone color,
              const canvas& on) {
  add_lines(to, to_table({{{text, color}}}, {}, {}, on));
}

/// Adds a name and its text, which is wrapped into further lines if necessary.
void add_fact(std::vector<std::string>& to, std::string_view name,
              const std::string& raw, const canvas& on) {
  constexpr std::size_t indent = 14;
  auto room = on.width > indent ? on.width - indent : std::string::npos;
  for (auto& part : wrap_text(on_one_line(raw), room))
    add_line(to, formatted("{:<{}}{}", std::exchange(name, ""), indent, part),
             tone::plain, on);
}

/// The progress of a unit, and its current or last problem.
std::string top_note(const unit_report& x, const fleet::view& all) {
  auto text = brief_text(x, all);
  if (auto* run = past_failure(x, all.now_us))
    text += formatted("{}{} {}", text.empty() ? "" : "; ",
                      ending_text(run->ending),
                      time_ago(run->ended_us, all.now_us));
  auto progress = activity_text(x);
  return on_one_line(progress
                     + (progress.empty() || text.empty() ? ""
                        : x.shard                        ? "; "
                                                         : " ")
                     + text);
}

std::int64_t last_change_us(const unit_report& x) {
  return !x.holder_id.empty() ? x.record->acquired_us
         : x.runs.empty()
           ? 0
           : std::max(x.runs.front().began_us, x.runs.front().ended_us);
}

} // namespace

void screen::update(fleet_snapshot seen) {
  auto before = std::exchange(seen_, std::move(seen));
  if (before.all == seen_.all)
    return;
  loads_ = loads_of(*seen_.all);
  select();
}

void screen::select() {
  units_ = find_units(*seen_.all, filter_);
  std::erase_if(units_, [this](auto* x) {
    return only_trouble_ && x->condition > fleet::unit_condition::paused
           && !x->has_warning()
           && past_failure(*x, seen_.all->fleet.now_us) == nullptr;
  });
  std::string_view order = sort_orders.at(order_);
  if (order == "work")
    std::ranges::sort(units_, is_before_by_name, &unit_report::work_id);
  if (order == "holder")
    std::ranges::stable_sort(
      units_, {}, [](auto* x) { return std::string_view{x->holder_id}; });
  if (order == "newest") {
    std::unordered_map<const unit_report*, std::int64_t> changes;
    for (const auto* x : units_)
      changes[x] = last_change_us(unpacked(*x, seen_.all->fleet.now_us));
    std::ranges::stable_sort(units_, std::greater{},
                             [&changes](auto* x) { return changes.at(x); });
  }
  auto pos = std::ranges::find(units_, chosen_, &unit_report::work_id);
  cursor_
    = pos == units_.end() ? 0 : static_cast<std::size_t>(pos - units_.begin());
}

// -- keys ---------------------------------------------------------------------

bool screen::move(const std::string& key, std::size_t& position,
                  std::size_t count) const {
  if (is_one_of(key, {"up", "k"}))
    position -= std::min<std::size_t>(position, 1);
  else if (is_one_of(key, {"down", "j"}))
    ++position;
  else if (is_one_of(key, {"page-up", "ctrl-b"}))
    position -= std::min(position, page_rows_);
  else if (is_one_of(key, {"page-down", "ctrl-f", " "}))
    position += page_rows_;
  else if (is_one_of(key, {"home", "g"}))
    position = 0;
  else if (is_one_of(key, {"end", "G"}))
    position = count;
  else
    return false;
  position = std::min(position, std::max<std::size_t>(count, 1) - 1);
  return true;
}

void screen::type(const std::string& key) {
  if (key == "enter" || key == "escape")
    mode_ = mode::units;
  if (key == "escape" || key == "ctrl-u")
    filter_.clear();
  else if (key == "backspace" && !filter_.empty())
    filter_.resize(internal::utf8_prefix(filter_, filter_.size() - 1).size());
  else if (internal::decode_utf8(key).size == key.size())
    filter_ += key;
  select();
}

bool screen::press(const std::string& key) {
  if (mode_ == mode::typing && !is_one_of(key, {"up", "down", "f10"})) {
    type(key);
  } else if (is_one_of(key, {"q", "f10"})) {
    return false;
  } else if (is_one_of(key, {"?", "h", "f1"})) {
    mode_ = mode_ == mode::help ? mode::units : mode::help;
    first_line_ = 0;
  } else if (mode_ == mode::unit || mode_ == mode::help) {
    if (is_one_of(key, {"escape", "left", "backspace", "enter"}))
      mode_ = mode::units;
    move(key, first_line_, SIZE_MAX / 2);
  } else if (is_one_of(key, {"/", "f3", "f4", "\\"})) {
    mode_ = mode::typing;
  } else if (is_one_of(key, {"s", "f6", ">", "p", "escape"})) {
    if (key == "escape")
      filter_.clear();
    else if (key != "p")
      order_ = (order_ + 1) % sort_orders.size();
    only_trouble_
      = key == "p" ? !only_trouble_ : only_trouble_ && key != "escape";
    chosen_.clear();
    select();
  } else if (!units_.empty()) {
    if (is_one_of(key, {"enter", "right"}))
      mode_ = mode::unit;
    else if (!move(key, cursor_, units_.size()))
      return true;
    first_line_ = 0;
    chosen_ = units_[cursor_]->work_id;
  }
  return true;
}

// -- lines --------------------------------------------------------------------

screen::lines screen::heading(const canvas& on) const {
  auto& all = *seen_.all;
  lines result;
  add_line(result,
           formatted("leasehold top  {}  {}",
                     local_time(all.fleet.now_us, "%H:%M:%S"),
                     on_one_line(store_name_)),
           tone::plain, on);
  auto text = counted(all.units.size(), "unit");
  auto counts = count_conditions(all);
  auto size = text.size();
  std::string_view separator = ": ";
  for (std::size_t i = 0; i < counts.size(); ++i) {
    auto condition = static_cast<fleet::unit_condition>(i);
    auto part = formatted("{} {}", counts.at(i), to_string(condition));
    if (counts.at(i) == 0)
      continue;
    // Counts that do not fit into the line are left out. That hits the healthy
    // conditions first, since they come last.
    size += separator.size() + part.size();
    if (on.width == 0 || size <= on.width)
      text.append(std::exchange(separator, ", "))
        .append(to_text({part, tone_of(condition)}, on));
  }
  result.push_back(text);
  if (!seen_.failure.ok())
    add_line(result, "Out of date: " + on_one_line(seen_.failure.detail),
             tone::bad, on);
  if (!seen_.caveat.empty())
    add_line(result, seen_.caveat, tone::attention, on);
  // Problems and entity types get one line each, so that room remains for the
  // units.
  if (auto& problems = seen_.all->problems; !problems.empty())
    add_line(result,
             (problems.size() == 1
                ? ""
                : formatted("1 of {} problems: ", problems.size()))
               + on_one_line(problems.front().text),
             tone::bad, on);
  auto& types = seen_.all->types;
  if (auto pos = std::ranges::find_if(
        types, [](auto& x) { return x.overdue + x.troubled > 0; });
      pos != types.end())
    add_line(result, health_text(*pos, seen_.all->fleet.now_us), tone::bad, on);
  return result;
}

void screen::add_members(lines& to, const canvas& on, std::size_t most) const {
  constexpr std::size_t bar_width = 16;
  std::vector<std::vector<cell>> table;
  auto shown = loads_.size() > most ? most - 1 : loads_.size();
  for (std::size_t i = 0; i < shown; ++i) {
    auto& x = loads_[i];
    auto size = x.held == 0 ? 0 : (x.held * bar_width - 1) / loads_[0].held + 1;
    table.push_back(
      {{shown_id(x.holder_id)},
       {std::to_string(x.held)},
       {internal::replace_all(std::string(size, '|'), "|", on.utf8 ? "█" : "|"),
        tone::good},
       {on_one_line(load_text(x, seen_.all->fleet.now_us)),
        x.has_crashed() ? tone::bad : tone::quiet}});
  }
  add_lines(to, to_table(table, {}, {3}, on));
  if (shown < loads_.size())
    add_line(to,
             formatted("and {} more with {} or fewer", loads_.size() - shown,
                       loads_[shown].held),
             tone::quiet, on);
}

void screen::add_news(lines& to, const canvas& on, std::size_t most) const {
  auto now_us = seen_.all->fleet.now_us;
  auto& wishes = seen_.all->fleet.wishes;
  for (std::size_t i = 0; i < std::min(wishes.size(), most / 2); ++i)
    add_line(to,
             to_string(wishes[i].kind) + ' '
               + on_one_line(wish_summary(wishes[i], now_us)),
             tone::attention, on);
  // Name one recent failure here, because its unit has recovered and is sorted
  // far down. A run that failed ranks above other endings, such as a crash, and
  // then the latest wins.
  const unit_report* worst = nullptr;
  auto rank = [](auto* x) {
    auto& run = *x->last_failure();
    return std::pair{run.ending == run_ending::failed, run.ended_us};
  };
  for (auto& x : seen_.all->units)
    if (past_failure(x, now_us) != nullptr
        && (worst == nullptr || rank(&x) > rank(worst)))
      worst = &x;
  if (worst != nullptr)
    add_line(
      to,
      on_one_line(formatted("earlier: {} {} {}: {}", shown_id(worst->work_id),
                            ending_text(worst->last_failure()->ending),
                            time_ago(worst->last_failure()->ended_us, now_us),
                            why_text(*worst->last_failure()))),
      tone::plain, on);
}

void screen::add_units(lines& to, const canvas& on, std::size_t rows) {
  auto& all = seen_.all->fleet;
  auto has_cursor = rows != 0;
  page_rows_ = has_cursor ? std::max(rows, to.size() + 2) - to.size() - 1
                          : std::max<std::size_t>(units_.size(), 1);
  first_unit_ = std::min(first_unit_,
                         units_.size() - std::min(units_.size(), page_rows_));
  first_unit_ = std::clamp(
    first_unit_, cursor_ - std::min(cursor_, page_rows_ - 1), cursor_);
  std::vector<std::vector<cell>> table{{{has_cursor ? "  WORK" : "WORK"},
                                        {"CONDITION"},
                                        {"HOLDER"},
                                        {"FOR"},
                                        {"PROGRESS AND NOTES"}}};
  for (auto i = first_unit_;
       i < std::min(first_unit_ + page_rows_, units_.size()); ++i) {
    auto x = unpacked(*units_[i], all.now_us);
    const auto& holder = x.holder_id;
    auto is_chosen = has_cursor && i == cursor_;
    table.push_back(
      {{(is_chosen    ? "> "
         : has_cursor ? "  "
                      : "")
        + shown_id(x.work_id)},
       marked_cell(to_string(x.condition), tone_of(x.condition), on),
       {holder.empty() ? "-" : shown_id(holder)},
       {last_change_us(x) == 0
          ? "-"
          : internal::approximate(duration{all.now_us - last_change_us(x)})},
       {top_note(x, all)}});
    // Do not colour the chosen row: the escape sequence that ends a colour
    // would also end the row's highlight.
    if (is_chosen)
      table.back()[1].color = tone::plain;
  }
  auto header = to.size();
  add_lines(to, to_table(table, {}, {0, 2, 4}, on));
  if (units_.empty())
    to.emplace_back(seen_.all->units.empty() ? "no leases yet"
                                             : "no unit matches");
  if (has_cursor && on.colors) {
    to[header].insert(0, "\x1b[1m");
    to.at(header + 1 + cursor_ - first_unit_).insert(0, "\x1b[7m");
  }
}

screen::lines screen::unit_lines(const canvas& on) const {
  auto& all = seen_.all->fleet;
  lines result;
  add_fact(result, "work", shown_id(chosen_), on);
  const auto* found = find_unit(*seen_.all, chosen_);
  if (found == nullptr) {
    add_fact(result, "condition", "its record was deleted", on);
    return result;
  }
  const auto x = unpacked(*found, all.now_us);
  auto why = condition_text(x, all);
  add_fact(result, "condition",
           to_string(x.condition) + (why.empty() ? "" : ": " + why), on);
  add_fact(result, x.shard ? "entities" : "progress", activity_text(x), on);
  for (auto& [name, text] : facts_of(x, all))
    add_fact(result, name, text, on);
  if (auto* run = x.last_failure())
    for (const auto* name = "stderr";
         auto& line : internal::split(run->note.output, '\n'))
      add_fact(result, std::exchange(name, ""), line, on);
  result.emplace_back();
  std::vector<unit_run> runs;
  runs.reserve(x.runs.size());
  for (auto& run : x.runs)
    runs.push_back({{}, run});
  add_lines(result, runs_table(runs, all.now_us, false, !runs.empty(), on));
  return result;
}

std::string screen::footer() const {
  if (mode_ == mode::typing)
    return "Filter: " + filter_ + "_   Enter keep  Esc drop";
  if (mode_ != mode::units)
    return "Esc back  Up/Down scroll  q quit";
  return formatted("{}/{}  Enter details  / {}  p {}  s by {}  ? help  q quit",
                   std::min(cursor_ + 1, units_.size()), units_.size(),
                   filter_.empty() ? "filter" : '"' + filter_ + '"',
                   only_trouble_ ? "all" : "problems", sort_orders.at(order_));
}

screen::lines screen::draw(const canvas& on, std::size_t rows) {
  auto result = heading(on);
  if (mode_ == mode::units || mode_ == mode::typing) {
    auto most = rows == 0 ? SIZE_MAX : std::max<std::size_t>(rows / 5, 2);
    add_members(result, on, most);
    add_news(result, on, most);
    result.emplace_back();
    add_units(result, on, rows - std::min<std::size_t>(rows, 1));
  } else {
    lines text;
    if (mode_ == mode::unit)
      text = unit_lines(on);
    else
      for (auto& line : internal::split_list(key_help, '\n'))
        add_line(text, line, tone::plain, on);
    result.emplace_back();
    page_rows_ = std::max(rows, result.size() + 2) - result.size() - 1;
    first_line_
      = std::min(first_line_, text.size() - std::min(text.size(), page_rows_));
    result.insert(result.end(),
                  text.begin() + static_cast<std::ptrdiff_t>(first_line_),
                  text.end());
  }
  if (rows != 0) {
    result.resize(rows - 1);
    add_line(result, footer(), tone::quiet, on);
  }
  return result;
}

} // namespace leasehold::app::top

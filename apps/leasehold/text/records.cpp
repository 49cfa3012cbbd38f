// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/records.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/duration.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/quantity.hpp"
#include "leasehold/text/runs.hpp"
#include "leasehold/unit/reporter.hpp"

#include <algorithm>
#include <array>

namespace leasehold::app {

namespace {

tone tone_of(std::string_view state) {
  return state == "held"                               ? tone::good
         : state == "lapsed" || state == "quarantined" ? tone::bad
         : state == "paused" || state == "late"        ? tone::attention
                                                       : tone::quiet;
}

/// The columns of the table of `list`. Optional columns are left out if all
/// their cells are empty.
enum list_column : std::size_t {
  when_column,
  work_column,
  state_column,
  holder_column,
  token_column,
  left_column,
  size_column,
  updated_column,
  exit_column,
  acquired_column,
  previous_column,
  progress_column,
  note_column,
};

std::string_view without_operator_tag(std::string_view holder_id) {
  auto grant = internal::operator_in(holder_id);
  return grant ? grant->name : holder_id;
}

/// Whether the last holder has had its lease without a run.
bool is_unused(const backend::row& x) {
  return x.details.reason == release_reason::unused;
}

/// Whether the record was last used as a lock, and not for a run. A release
/// without a run does not prove that: a pool also releases a unit unused while
/// it must wait after a failure. So the unit's `standing`, which counts its
/// failures, must be empty too.
bool shows_lock(const fleet::unit_report& x) {
  return x.record && is_unused(*x.record)
         && (x.record->exit == exit_mode::none
             || x.standing == unit_standing{});
}

cell note_cell(const fleet::unit_report& x, const fleet::view& all) {
  auto text = wish_note(all, x.work_id);
  if (x.condition == fleet::unit_condition::failing
      || x.condition == fleet::unit_condition::failed)
    text = to_string(x.condition) + ": " + on_one_line(brief_text(x, all));
  else if (x.condition == fleet::unit_condition::uncovered)
    text = "nobody works on it";
  else if (internal::is_trouble(x.condition)
           || (x.has_warning() && text.empty()))
    text = on_one_line(brief_text(x, all));
  return {text, text.empty() ? tone::plain : tone::attention};
}

std::vector<cell> to_cells(const fleet::unit_report& unit,
                           const backend::row& x, const fleet::view& all,
                           bool wide, const canvas& on) {
  auto* ended = ended_run(unit);
  auto holder = shown_id(ended != nullptr          ? ended->holder_id
                         : !unit.holder_id.empty() ? unit.holder_id
                                                   : x.holder_id);
  auto previous
    = x.previous_holder_id.empty() ? "-" : shown_holder(x.previous_holder_id);
  return {
    {},
    {shown_id(x.work_id)},
    state_cell(state_of(unit, all.now_us), on),
    holder_of(x).empty() ? cell{'(' + holder + ')', tone::quiet} : cell{holder},
    {std::to_string(x.number)},
    {left_of(x, all.now_us)},
    {x.state_bytes ? short_size(*x.state_bytes) : "-"},
    {time_ago(x.updated_us, all.now_us)},
    ended != nullptr ? ending_cell(ended->ending, on)
                     : previous_ending_cell(unit, on),
    {wide ? internal::rfc3339(x.acquired_us) : ""},
    {wide ? previous : ""},
    {activity_text(unit)},
    note_cell(unit, all),
  };
}

std::vector<cell> cells_without_record(const fleet::unit_report& x,
                                       const fleet::view& all,
                                       const canvas& on) {
  std::vector<cell> result(note_column + 1);
  result[work_column] = {shown_id(x.work_id)};
  result[state_column] = state_cell(state_of(x, all.now_us), on);
  result[note_column] = x.condition == fleet::unit_condition::idle
                          ? cell{condition_text(x, all)}
                          : note_cell(x, all);
  return result;
}

} // namespace

std::string_view state_of(const fleet::unit_report& x, std::int64_t now_us) {
  using fleet::unit_condition;
  auto stored = x.record ? state_of(*x.record, now_us) : "free";
  return x.condition == unit_condition::quarantined ? "quarantined"
         : x.condition == unit_condition::paused    ? "paused"
         : x.is_late && stored != "lapsed"          ? "late"
                                                    : stored;
}

std::string_view state_of(const backend::row& x, std::int64_t now_us) {
  if (x.exit == exit_mode::retired)
    return "retired";
  if (x.exit != exit_mode::none)
    return "free";
  return x.expires_us >= now_us ? "held" : "lapsed";
}

void write_fields(document_writer& out, const backend::row& x,
                  const run_record* last, std::int64_t now_us) {
  auto state = state_of(x, now_us);
  out.text("work_id", x.work_id);
  out.text("state", state);
  out.text_or_null("holder_id",
                   state == "held" ? std::string_view{x.holder_id} : "");
  out.text("last_holder_id", x.holder_id);
  out.number("token", x.number);
  out.time("expires_at", x.expires_us);
  out.seconds("left_seconds", x.expires_us - now_us);
  out.time("acquired_at", x.acquired_us);
  out.time("updated_at", x.updated_us);
  out.text_or_null("exit", x.exit == exit_mode::none ? "" : to_string(x.exit));
  out.text("previous_exit", to_string(x.previous_exit));
  out.text_or_null("previous_holder_id", x.previous_holder_id);
  out.number("state_bytes", x.state_bytes.value_or(0),
             x.state_bytes.has_value());
  out.text_or_null("contact", x.details.contact);
  out.text("exit_reason",
           to_string(x.exit == exit_mode::none ? release_reason::none
                                               : x.details.reason));
  out.time_or_null("last_success_began_at", x.details.success_began_us);
  out.time_or_null("last_success_ended_at", x.details.success_ended_us);
  write_times(out, last, now_us);
}

nlohmann::ordered_json to_json(const backend::row& x, std::int64_t now_us) {
  auto runs = runs_of(x, now_us);
  return to_object(x, runs.empty() ? nullptr : &runs.front(), now_us);
}

std::string left_of(const backend::row& x, std::int64_t now_us) {
  if (x.exit != exit_mode::none)
    return "-";
  return internal::approximate(duration{x.expires_us - now_us});
}

const std::string& holder_of(const backend::row& x) {
  static const std::string nobody;
  return x.exit == exit_mode::none ? x.holder_id : nobody;
}

std::string shown_holder(std::string_view holder_id) {
  return shown_id(without_operator_tag(holder_id));
}

std::string describe_lease(const backend::row& x, std::int64_t now_us) {
  auto state = state_of(x, now_us);
  auto holder = fleet::holder_in_words(without_operator_tag(x.holder_id));
  if (state == "held")
    return formatted("held by {} (token {}) for another {}, or longer if it "
                     "is renewed",
                     holder, x.number, left_of(x, now_us));
  if (state == "lapsed")
    return formatted("lapsed: last held by {} (token {})", holder, x.number);
  return formatted("{}: {} (token {}) released it ({})", state, holder,
                   x.number, release_word(x, now_us));
}

cell state_cell(std::string_view state, const canvas& on) {
  return marked_cell(std::string{state}, tone_of(state), on);
}

std::string release_word(const backend::row& x, std::int64_t now_us) {
  auto runs = runs_of(x, now_us);
  return runs.empty() || is_unused(x) ? "unused"
                                      : to_string(runs.front().ending);
}

const run_record* ended_run(const fleet::unit_report& x) {
  if (!x.record || x.runs.empty() || shows_lock(x)
      || x.runs.front().ended_us == 0)
    return nullptr;
  return &x.runs.front();
}

cell ending_cell(run_ending x, const canvas& on) {
  auto color = is_failure(x) ? tone::attention : tone::plain;
  if (!on.is_terminal || color == tone::plain)
    return {to_string(x), color};
  return {formatted("{} {}", to_string(x), on.symbol(color)), color};
}

cell previous_ending_cell(const fleet::unit_report& x, const canvas& on) {
  std::size_t index = shows_lock(x) ? 0 : 1;
  if (index < x.runs.size() && !x.runs[index].is_detached)
    return ending_cell(x.runs[index].ending, on);
  switch (x.record ? x.record->previous_exit : exit_mode::none) {
    case exit_mode::finished:
      return ending_cell(run_ending::succeeded, on);
    case exit_mode::retired:
      return ending_cell(run_ending::retired, on);
    case exit_mode::expired:
      return ending_cell(run_ending::crashed, on);
    case exit_mode::abandoned:
      // Without a history, a failed run cannot be told from a stopped one, so
      // use a word that covers both.
      return {"unfinished"};
    default:
      return {"none"};
  }
}

void print_records(const globals& flags,
                   const std::vector<fleet::unit_report>& units,
                   const fleet::view& all, table_part part,
                   const std::vector<std::string>& when) {
  constexpr std::array names{
    "WHEN",      "WORK",     "STATE",           "HOLDER",
    "TOKEN",     "LEFT",     "STATE SIZE",      "UPDATED",
    "LAST EXIT", "ACQUIRED", "PREVIOUS HOLDER", "PROGRESS",
    "NOTE"};
  auto on = canvas_of(flags);
  auto wide = flags.output == "wide";
  std::vector<std::vector<cell>> lines(1, std::vector<cell>(names.size()));
  for (auto& x : units)
    lines.push_back(x.record ? to_cells(x, *x.record, all, wide, on)
                             : cells_without_record(x, all, on));
  for (std::size_t i = 0; i < when.size() && i + 1 < lines.size(); ++i)
    lines[i + 1][when_column].text = when[i];
  for (std::size_t i = 0; i < names.size(); ++i) {
    auto is_used = [i](auto& line) { return !line[i].text.empty(); };
    if ((i < work_column || i > (wide ? previous_column : exit_column))
        && (part == table_part::whole || i < progress_column)
        && std::ranges::none_of(lines, is_used))
      continue;
    lines[0][i].text = names[i];
    for (auto& line : lines)
      if (!is_used(line))
        line[i].text = "-";
  }
  if (flags.no_headers || part == table_part::later)
    lines.erase(lines.begin());
  const column_list minor{previous_column, acquired_column, size_column,
                          updated_column,  token_column,    exit_column};
  // The holder column is shortened only as a last resort, if the table is still
  // too wide after all other measures.
  print(to_table(lines, minor, {note_column}, on,
                 {.last = {left_column, progress_column, note_column},
                  .name = work_column,
                  .last_elastic = {holder_column}}));
}

void print_records(const globals& flags, const std::vector<backend::row>& rows,
                   std::int64_t now_us, const std::vector<std::string>& when) {
  fleet::view alone{now_us};
  internal::unit_reporter reporter{alone};
  std::vector<fleet::unit_report> units;
  units.reserve(rows.size());
  for (auto& x : rows)
    units.push_back(reporter.judge(x, now_us));
  print_records(flags, units, alone, table_part::whole, when);
}

} // namespace leasehold::app

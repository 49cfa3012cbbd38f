// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/config/internal/check.hpp"
#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/config/load.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace leasehold::config::internal {

namespace {

/// The elements of "shard-{00..15}"; none if the text is not a valid range.
std::vector<std::string> expand_range(std::string_view text) {
  auto open = text.find('{');
  auto dots = text.find("..", open);
  auto close = text.find('}', dots);
  if (close == npos || text.rfind('{') != open)
    return {};
  auto low = text.substr(open + 1, dots - open - 1);
  auto from = parse_number<std::uint64_t>(low);
  auto to
    = parse_number<std::uint64_t>(text.substr(dots + 2, close - dots - 2));
  if (!from || !to || *to < *from || *to - *from >= max_units)
    return {};
  std::vector<std::string> result;
  for (std::uint64_t i = 0; i <= *to - *from; ++i) {
    auto digits = std::to_string(*from + i);
    if (digits.size() < low.size())
      digits.insert(0, low.size() - digits.size(), '0');
    result.push_back(
      concat(text.substr(0, open), digits, text.substr(close + 1)));
  }
  return result;
}

/// How a message about a line of the work file starts; empty for line 0.
std::string line_prefix(const pool& x, std::size_t line) {
  return line == 0 ? ""
                   : concat(printable(x.source.file), " line ", line, ": ");
}

/// Adds a work ID to the pool, with the pool's prefix. Reports an error instead
/// if the ID is invalid or already in the configuration.
void add_unit(const scope& options, pool& x, std::string id, position where,
              std::size_t line = 0) {
  if (!id.empty())
    id.insert(0, x.source.prefix);
  auto reject = [&](const auto&... parts) {
    options.context.report.error(where, line_prefix(x, line), "work ",
                                 printable(id), " ", parts...);
  };
  if (auto reason = fleet::work_id_problem(id); !reason.empty())
    return reject(reason);
  auto [owner, is_new] = options.context.work_owners.emplace(id, options.title);
  if (is_new)
    x.work.push_back(std::move(id));
  else if (owner->second == options.title)
    reject("is listed twice in ", options.title);
  else
    reject("is already in ", owner->second);
}

void add_list(const scope& options, pool& x, std::vector<std::string> ids) {
  if (ids.empty())
    options.error("work.list", options.title, " has no units of work");
  auto& positions = options.find("work.list")->elements;
  for (std::size_t i = 0; i < ids.size(); ++i)
    add_unit(options, x, std::move(ids[i]), positions[i]);
}

void add_range(const scope& options, pool& x) {
  auto ids = expand_range(x.source.range);
  if (ids.empty())
    options.error("work.range", "work.range ", printable(x.source.range),
                  ": expected one range such as shard-{0..15}, with at most a "
                  "million units");
  auto where = options.where("work.range");
  for (auto& id : ids)
    add_unit(options, x, std::move(id), where);
}

void warn_about_format(const scope& options, const pool& x,
                       const std::vector<unit_line>& units) {
  if (auto text = header_warning(units[0].work_id); !text.empty())
    options.warning("work.file", line_prefix(x, units[0].number), text);
  // Warn of spaces around a work ID, because another program that shares the
  // store may not trim them.
  auto padded = std::ranges::find_if(
    units, [](auto& unit) { return !unit.untrimmed.empty(); });
  if (padded != units.end())
    options.warning("work.file", line_prefix(x, padded->number), "work ",
                    printable(padded->untrimmed), " is read as ",
                    printable(padded->work_id),
                    " because surrounding spaces are ignored; remove them");
  // A work ID may contain a comma, but one on every line suggests a table.
  auto is_on_every_line = [&](char c) {
    return std::ranges::all_of(
      units, [c](auto& unit) { return unit.work_id.contains(c); });
  };
  if (units.size() > 1
      && std::ranges::any_of(std::string_view{",;\t"}, is_on_every_line))
    options.warning("work.file", line_prefix(x, units[0].number),
                    "the whole line ", printable(units[0].work_id),
                    " is the work ID; if these are columns, keep only the one "
                    "with the work IDs");
}

void add_file(const scope& options, pool& x) {
  constexpr std::string_view key = "work.file";
  auto& path = x.source.file;
  path = options.context.resolve(path);
  auto text = read_text(path, max_unit_list_bytes);
  if (!text)
    return options.error(key, key, " cannot be read: ", text.error().detail);
  std::vector<unit_line> units;
  try {
    units = units_in(*std::move(text));
  } catch (const bad_text& bad) {
    return options.error(key, printable(path), " ", bad.sentence());
  }
  if (units.empty())
    return options.error(key, options.title, " has no units of work");
  warn_about_format(options, x, units);
  auto where = options.where(key);
  for (auto& unit : units)
    add_unit(options, x, std::move(unit.work_id), where, unit.number);
}

} // namespace

void check_work(const scope& options, pool& x) {
  if (options.has("work.every") && options.is_missing("work.command"))
    options.error("work.every", "work.every requires work.command, which ",
                  options.title, " does not have");
  if (auto why = fleet::work_id_problem(x.source.prefix);
      !x.source.prefix.empty() && !why.empty())
    options.error("work.prefix", "work.prefix ",
                  printable(std::exchange(x.source.prefix, {})), " ", why);
  std::vector<std::string_view> sources;
  auto is_missing = true;
  for (auto* key : {"work.list", "work.range", "work.file", "work.command"}) {
    is_missing = is_missing && options.is_missing(key);
    if (options.has(key))
      sources.emplace_back(key);
  }
  auto listed = std::exchange(x.work, {});
  if (is_missing)
    options.error(
      "work", options.title,
      " has no work; set work.list, work.range, work.file or work.command");
  else if (sources.size() > 1)
    options.error(sources[0], options.title,
                  " has more than one source of work; keep one");
  else if (options.has("work.list"))
    add_list(options, x, std::move(listed));
  else if (options.has("work.range"))
    add_range(options, x);
  else if (options.has("work.file"))
    add_file(options, x);
  else if (options.has("work.command"))
    check_command(options, "work.command", x.source.command, "");
  if (x.max_held > x.work.size() && !x.work.empty())
    options.warning("max-held", "max-held is ", x.max_held, ", but ",
                    options.title, " has only ", counted(x.work.size(), "unit"),
                    " of work");
}

void check_election_work(const scope& options, pool& x) {
  if (options.has("name"))
    add_unit(options, x, x.name, options.where("name"));
}

} // namespace leasehold::config::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/table.hpp"

#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/output.hpp"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <span>
#include <utility>

namespace leasehold::app {

namespace {

// No column is shortened below this width, at which it would become unreadable.
constexpr std::size_t narrowest_column = 8;
constexpr std::size_t gap = 2;

bool shows_utf8() {
  for (auto name : {"LC_ALL", "LC_CTYPE", "LANG"})
    if (auto value = internal::environment_value(name); !value.empty())
      return internal::contains_any(value, {"UTF-8", "utf8", "utf-8"});
  return false;
}

bool wants_colors(const globals& flags, bool is_terminal) {
  if (flags.color != "auto")
    return flags.color == "always";
  return is_terminal && internal::environment_value("NO_COLOR").empty()
         && internal::environment_value("TERM") != "dumb";
}

std::size_t columns() {
  if (auto given = internal::parse_number<std::size_t>(
        internal::environment_value("COLUMNS"));
      given > 0u)
    return *given;
  winsize size{};
  return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 ? size.ws_col : 0;
}

struct tone_style {
  std::string_view color;
  std::string_view symbol;
  std::string_view ascii_symbol;
};

/// In the order of `tone`.
constexpr tone_style tone_styles[] = {{},
                                      {"\x1b[32m", "●", "*"},
                                      {"\x1b[2m", "○", "o"},
                                      {"\x1b[33m", "▲", "!"},
                                      {"\x1b[31m", "✗", "x"}};

// Returns the first character of `text`. A malformed byte counts as one
// character.
internal::utf8_character first_of(std::string_view text) {
  auto result = internal::decode_utf8(text);
  return result.size > 0 ? result : internal::utf8_character{U'?', 1};
}

// How many terminal columns a character takes. wcwidth is not used, because it
// needs a locale that may not be installed.
std::size_t width_of(std::uint32_t x) {
  auto within = [x](std::uint32_t low, std::uint32_t high) {
    return x >= low && x <= high;
  };
  if (within(0x300, 0x36F) || within(0x200B, 0x200D) || within(0xFE00, 0xFE0F))
    return 0;
  if (within(0x1100, 0x115F) || within(0x2E80, 0xA4CF) || within(0xAC00, 0xD7A3)
      || within(0xF900, 0xFAFF) || within(0xFE30, 0xFE6F)
      || within(0xFF00, 0xFF60) || within(0x1F300, 0x1FAFF)
      || within(0x20000, 0x3FFFD))
    return 2;
  return 1;
}

std::size_t width_of(std::string_view text) {
  std::size_t result = 0;
  while (!text.empty()) {
    auto next = first_of(text);
    result += width_of(next.value);
    text.remove_prefix(next.size);
  }
  return result;
}

/// The longest prefix of `text` that fits into `width` columns.
std::string_view fitting(std::string_view text, std::size_t width) {
  std::size_t used = 0;
  std::size_t end = 0;
  while (end < text.size()) {
    auto next = first_of(text.substr(end));
    used += width_of(next.value);
    if (used > width)
      break;
    end += next.size;
  }
  return text.substr(0, end);
}

std::string cut(std::string_view text, std::size_t width, bool utf8) {
  if (width_of(text) <= width)
    return std::string{text};
  return std::string{fitting(text, width - 1)} + (utf8 ? "…" : "~");
}

using widths = std::vector<std::size_t>;

// The width of the whole table. Columns of width 0 are left out.
std::size_t total(const widths& of) {
  std::size_t result = 0;
  for (auto x : of)
    result += x > 0 ? x + gap : 0;
  return result - std::min(result, gap);
}

void shrink(widths& all, const column_list& elastic, std::size_t limit) {
  while (total(all) > limit) {
    std::size_t* widest = nullptr;
    for (auto i : elastic)
      if (all[i] > narrowest_column && (widest == nullptr || all[i] > *widest))
        widest = &all[i];
    if (widest == nullptr)
      return;
    --*widest;
  }
}

/// Narrows column `name` to the widest of its cells that leaves room for the
/// other columns. A cell that is up to 24 characters wide always counts as
/// fitting.
void narrow_to_fit(widths& all, std::size_t name,
                   const std::vector<std::vector<cell>>& lines,
                   std::size_t limit) {
  constexpr std::size_t ordinary = 24;
  auto room
    = std::max(limit - std::min(limit, total(all) - all[name]), ordinary);
  all[name] = 1;
  for (auto& line : lines)
    if (auto width = width_of(line[name].text); width <= room)
      all[name] = std::max(all[name], width);
}

/// Computes the width of each column. A column that is left out gets 0.
widths lay_out(const std::vector<std::vector<cell>>& lines,
               const column_list& minor, const column_list& elastic,
               std::size_t limit, const table_fallback& otherwise) {
  widths all(lines.front().size());
  for (auto& line : lines)
    for (std::size_t i = 0; i < line.size(); ++i)
      all[i] = std::max(all[i], width_of(line[i].text));
  if (limit == 0)
    return all;
  for (auto i : minor)
    if (total(all) > limit)
      all[i] = 0;
  if (otherwise.below && total(all) > limit)
    all[*otherwise.below] = 0;
  for (auto i : otherwise.last) {
    auto narrowest = all;
    shrink(narrowest, elastic, limit);
    if (total(narrowest) > limit)
      all[i] = 0;
  }
  shrink(all, elastic, limit);
  if (otherwise.name && all[*otherwise.name] > 0 && total(all) > limit)
    narrow_to_fit(all, *otherwise.name, lines, limit);
  shrink(all, otherwise.last_elastic, limit);
  return all;
}

} // namespace

std::string_view canvas::symbol(tone x) const noexcept {
  auto& style = tone_styles[std::to_underlying(x)];
  return utf8 ? style.symbol : style.ascii_symbol;
}

canvas canvas_of(const globals& flags) {
  canvas result;
  result.is_terminal = isatty(STDOUT_FILENO) != 0;
  result.colors = wants_colors(flags, result.is_terminal);
  result.utf8 = shows_utf8();
  if (result.is_terminal)
    result.width = columns();
  return result;
}

std::string to_text(const cell& x, const canvas& on) {
  if (!on.colors || x.color == tone::plain)
    return x.text;
  return formatted("{}{}\x1b[0m",
                   tone_styles[std::to_underlying(x.color)].color, x.text);
}

std::string to_table(const std::vector<std::vector<cell>>& lines,
                     const column_list& minor, const column_list& elastic,
                     const canvas& on, const table_fallback& otherwise) {
  if (lines.empty())
    return {};
  auto all = lay_out(lines, minor, elastic, on.width, otherwise);
  auto limit = on.width > 0 ? on.width : std::string::npos;
  std::string text;
  for (auto& line : lines) {
    auto left = limit;
    std::size_t padding = 0;
    for (std::size_t i = 0; i < line.size() && left > padding; ++i) {
      if (all[i] == 0)
        continue;
      text.append(padding, ' ');
      left -= padding;
      if (i == otherwise.name && width_of(line[i].text) > all[i]) {
        text += to_text(line[i], on) + '\n';
        padding = limit - left + all[i] + gap;
        left = limit;
        continue;
      }
      auto shown = cut(line[i].text, std::min(all[i], left), on.utf8);
      auto used = width_of(shown);
      text += to_text({shown, line[i].color}, on);
      left -= std::min(left, used);
      padding = all[i] - used + gap;
    }
    text += '\n';
    if (auto below = otherwise.below;
        below && all[*below] == 0 && line[*below].color == tone::quiet)
      for (auto& part : wrap_text(line[*below].text, limit - 2 * gap))
        text += "    " + to_text({part, tone::quiet}, on) + '\n';
  }
  return text;
}

std::vector<std::string> wrap_text(std::string_view text, std::size_t width) {
  std::vector<std::string> result;
  while (!text.empty()) {
    auto part = fitting(text, std::max<std::size_t>(width, 2));
    if (auto space = part.rfind(' ');
        part.size() < text.size() && space != part.npos)
      part = part.substr(0, space + 1);
    result.emplace_back(part);
    text.remove_prefix(part.size());
  }
  return result;
}

std::string fill_lines(std::string_view text, std::string_view head,
                       std::string_view margin, std::size_t width) {
  std::string result;
  // Each wrapped line ends with a space that is removed below, so allow one
  // more column.
  for (auto& part :
       wrap_text(std::string{text} + ' ', width + 1 - margin.size())) {
    result.append(result.empty() ? head : margin).append(part);
    result.erase(result.find_last_not_of(' ') + 1) += '\n';
  }
  return result;
}

void print_table(const text_rows& rows, bool with_header) {
  std::vector<std::vector<cell>> cells;
  for (auto& row : std::span{rows}.subspan(with_header ? 0 : 1)) {
    cells.emplace_back();
    for (auto& text : row)
      cells.back().push_back({text});
  }
  print(to_table(cells, {}, {}, {}));
}

} // namespace leasehold::app

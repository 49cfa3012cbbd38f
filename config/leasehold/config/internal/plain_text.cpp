// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/plain_text.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <unordered_map>
#include <utility>

namespace leasehold::config::internal {

namespace {

constexpr std::string_view byte_order_mark = "\ufeff";

constexpr std::array<std::string_view, 27> whitespace{
  " ", "\n", "\t", "\r", "\v", "\f",
  // Spaces of various widths.
  "\u2000", "\u2001", "\u2002", "\u2003", "\u2004", "\u2005", "\u2006",
  "\u2007", "\u2008", "\u2009", "\u200a", "\u205f", "\u3000",
  // No-break spaces and the line separator.
  "\u00a0", "\u202f", "\u2028",
  // Zero-width characters and direction marks.
  "\u200b", "\u2060", byte_order_mark, "\xe2\x80\x8e", "\xe2\x80\x8f"};

/// Nothing if the text is not valid UTF-16.
std::optional<std::string> from_utf16(std::string_view text, bool big) {
  if (text.size() % 2 != 0)
    return std::nullopt;
  std::string result;
  result.reserve(text.size() / 2);
  auto unit = [&](std::size_t i) {
    auto first = static_cast<std::uint8_t>(text[i]);
    auto second = static_cast<std::uint8_t>(text[i + 1]);
    return static_cast<std::uint32_t>(big ? first << 8 | second
                                          : second << 8 | first);
  };
  for (std::size_t i = 0; i < text.size(); i += 2) {
    auto x = unit(i);
    if (x >= 0xD800 && x < 0xE000) {
      auto low = x < 0xDC00 && i + 2 < text.size() ? unit(i + 2) : 0;
      if (low < 0xDC00 || low >= 0xE000)
        return std::nullopt;
      x = 0x10000 + ((x - 0xD800) << 10) + (low - 0xDC00);
      i += 2;
    }
    leasehold::internal::append_utf8(result, x);
  }
  return result;
}

/// Nothing unless all of `text` is one quoted CSV field.
std::optional<std::string> unquoted(std::string_view text) {
  if (text.size() < 2 || text.front() != '"' || text.back() != '"')
    return std::nullopt;
  text = text.substr(1, text.size() - 2);
  std::string result;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '"' && (++i == text.size() || text[i] != '"'))
      return std::nullopt;
    result += text[i];
  }
  return result;
}

/// Strips CSV quotes and a trailing comma or semicolon. Looks at one line only:
/// editing another line must not change this work ID.
std::string work_id_in(std::string_view name) {
  if (name.size() > 1 && (name.back() == ',' || name.back() == ';'))
    name = trimmed(name.substr(0, name.size() - 1));
  return unquoted(name).value_or(std::string{name});
}

void merge_whitespace_duplicates(std::vector<unit_line>& all) {
  auto was_trimmed = [](auto& x) { return !x.untrimmed.empty(); };
  if (std::ranges::none_of(all, was_trimmed))
    return;
  std::unordered_map<std::string, bool> seen;
  std::erase_if(all, [&](auto& x) {
    auto [first, is_new] = seen.emplace(x.work_id, was_trimmed(x));
    return !is_new && (first->second || was_trimmed(x));
  });
}

} // namespace

bool is_directory(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_directory(path, ignored);
}

std::string read_text(const std::string& path, std::size_t limit,
                      std::string& into) {
  if (is_directory(path))
    return printable(path) + " is a directory";
  std::ifstream in{path, std::ios::binary};
  if (!in)
    return printable(path) + ": " + std::strerror(errno);
  // A device may have no end.
  std::string text;
  std::array<char, 65536> block;
  while (in && text.size() <= limit) {
    auto most = std::min(block.size(), limit + 1 - text.size());
    in.read(block.data(), static_cast<std::streamsize>(most));
    text.append(block.data(), static_cast<std::size_t>(in.gcount()));
  }
  if (in.bad())
    return printable(path) + ": " + std::strerror(errno);
  if (text.size() > limit)
    return printable(path) + " is larger than "
           + std::to_string(limit / 1024 / 1024) + " MiB";
  into = std::move(text);
  return {};
}

std::string to_utf8(std::string text) {
  auto is_little = text.starts_with("\xff\xfe");
  auto is_big = text.starts_with("\xfe\xff");
  // UTF-16 without a mark: one byte of the first character is zero.
  auto is_bare = text.size() >= 2 && (text[0] == '\0') != (text[1] == '\0');
  if (is_little || is_big || is_bare) {
    auto rest = std::string_view{text}.substr(is_bare ? 0 : 2);
    if (auto got = from_utf16(rest, is_bare ? text[0] == '\0' : is_big))
      text = std::move(*got);
  } else if (text.starts_with(byte_order_mark)) {
    text.erase(0, byte_order_mark.size());
  }
  // Old spreadsheets end lines with CR alone.
  if (text.find('\n') == std::string::npos)
    std::replace(text.begin(), text.end(), '\r', '\n');
  return text;
}

std::string_view trimmed(std::string_view text) noexcept {
  auto cut = [&](auto is_at_end, auto remove) {
    for (auto found = true; found;) {
      found = false;
      for (auto space : whitespace)
        if (is_at_end(space)) {
          remove(space.size());
          found = true;
        }
    }
  };
  cut([&](auto x) { return text.starts_with(x); },
      [&](auto n) { text.remove_prefix(n); });
  cut([&](auto x) { return text.ends_with(x); },
      [&](auto n) { text.remove_suffix(n); });
  return text;
}

std::optional<std::vector<unit_line>> units_in(const std::string& text) {
  auto clean = to_utf8(text);
  std::vector<unit_line> result;
  std::string_view rest{clean};
  for (std::size_t number = 1; !rest.empty(); ++number) {
    auto line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    if (line.ends_with('\r'))
      line.remove_suffix(1);
    auto name = trimmed(line);
    if (name.empty() || name.front() == '#' || name.starts_with("```"))
      continue;
    if (result.size() == max_units)
      return std::nullopt;
    result.push_back(
      {number, work_id_in(name),
       name.size() == line.size() ? std::string{} : std::string{line}});
  }
  merge_whitespace_duplicates(result);
  return result;
}

} // namespace leasehold::config::internal

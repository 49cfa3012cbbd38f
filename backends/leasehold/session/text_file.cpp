// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/text_file.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

namespace leasehold::internal {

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
    append_utf8(result, x);
  }
  return result;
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
  // The size is limited while reading, because a device such as /dev/zero has
  // no end.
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
  // UTF-16 without a byte order mark shows as a zero byte in the first
  // character.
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

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/input/text_file.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/support/text.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace leasehold::internal {

namespace {

constexpr std::size_t block_bytes = 65536;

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

} // namespace

bool is_directory(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_directory(path, ignored);
}

fallible<std::string> read_text(const std::string& path, std::size_t limit) {
  if (is_directory(path))
    return fail_with(ec::config_invalid, printable(path) + " is a directory");
  std::ifstream in{path, std::ios::binary};
  if (!in)
    return fail_with(ec::config_invalid,
                     printable(path) + ": " + std::strerror(errno));
  // The size is limited while reading, because a device such as /dev/zero has
  // no end.
  std::string text;
  std::array<char, block_bytes> block;
  while (in && text.size() <= limit) {
    auto most = std::min(block.size(), limit + 1 - text.size());
    in.read(block.data(), static_cast<std::streamsize>(most));
    text.append(block.data(), static_cast<std::size_t>(in.gcount()));
  }
  if (in.bad())
    return fail_with(ec::config_invalid,
                     printable(path) + ": " + std::strerror(errno));
  if (text.size() > limit)
    return fail_with(ec::config_invalid, printable(path) + " is larger than "
                                           + std::to_string(limit / 1024 / 1024)
                                           + " MiB");
  return text;
}

std::string_view line_reader::peek() {
  if (start_ == buffer_.size() && fd_ >= 0) {
    buffer_.resize(block_bytes);
    ssize_t size = 0;
    while ((size = ::read(fd_, buffer_.data(), buffer_.size())) < 0)
      if (errno != EINTR)
        throw std::system_error{errno, std::generic_category()};
    buffer_.resize(static_cast<std::size_t>(size));
    start_ = 0;
    if (size == 0)
      fd_ = -1;
  }
  return std::string_view{buffer_}.substr(start_);
}

std::optional<std::string> line_reader::next(std::size_t longest) {
  if (has_ended_)
    return std::nullopt;
  ++number_;
  if (follows_cr_ && peek().starts_with('\n'))
    ++start_;
  std::string line;
  for (auto is_whole = false; !is_whole;) {
    auto rest = peek();
    const auto* end = std::ranges::find_if(
      rest, [](char c) { return c == '\n' || c == '\r' || c == '\0'; });
    line.append(rest.begin(), end);
    start_ += static_cast<std::size_t>(end - rest.begin());
    if (line.size() > longest)
      throw bad_text{number_,
                     "is longer than " + std::to_string(longest) + " bytes"};
    has_ended_ = rest.empty();
    is_whole = has_ended_ || end != rest.end();
  }
  if (!has_ended_ && buffer_[start_] == '\0')
    throw bad_text{number_, "has a NUL byte; use UTF-8 instead of UTF-16, and "
                            "end lines with a newline instead of NUL"};
  follows_cr_ = !has_ended_ && buffer_[start_++] == '\r';
  if (number_ == 1 && line.starts_with(byte_order_mark))
    line.erase(0, byte_order_mark.size());
  if (!is_utf8(line))
    throw bad_text{number_, "is not UTF-8; convert the text from UTF-16 or "
                            "another encoding, for example with iconv"};
  return line;
}

std::vector<std::string> lines_in(const std::string& origin,
                                  std::string bytes) {
  std::vector<std::string> result;
  line_reader in{std::move(bytes)};
  try {
    while (auto line = in.next())
      result.push_back(std::move(*line));
  } catch (const bad_text& x) {
    throw std::runtime_error{origin + ": " + x.sentence()};
  }
  return result;
}

std::string_view trimmed(std::string_view text) noexcept {
  return trimmed(text, whitespace);
}

std::string_view trimmed(std::string_view text,
                         std::span<const std::string_view> blanks) noexcept {
  auto is_at_start = [&](auto x) { return text.starts_with(x); };
  auto is_at_end = [&](auto x) { return text.ends_with(x); };
  auto pos = blanks.begin();
  while ((pos = std::ranges::find_if(blanks, is_at_start)) != blanks.end())
    text.remove_prefix(pos->size());
  while ((pos = std::ranges::find_if(blanks, is_at_end)) != blanks.end())
    text.remove_suffix(pos->size());
  return text;
}

} // namespace leasehold::internal

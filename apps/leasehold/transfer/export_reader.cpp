// SPDX-License-Identifier: Apache-2.0
#include "leasehold/transfer/export_reader.hpp"

#include "leasehold/session/text_file.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

namespace leasehold::app {

namespace {

constexpr std::size_t longest_head = 4096;

/// A line has room for the largest state in base64, and a long history.
constexpr std::size_t longest_record = 700 << 20;

void refuse_other_formats(std::string_view start) {
  constexpr auto* recode
    = "it is UTF-16 (pipe it through `iconv -f UTF-16 -t UTF-8`)";
  for (auto [mark, problem] :
       {std::pair{"\x1F\x8B", "it is compressed (pipe it through gunzip)"},
        {"\xFF\xFE", recode},
        {"\xFE\xFF", recode},
        {"SQLite format", "it is a SQLite store, not an export of one"}})
    if (start.starts_with(mark))
      throw bad_line{problem};
}

} // namespace

bool export_reader::read_more() {
  std::array<char, 65'536> piece;
  ssize_t size = 0;
  while (!has_ended_ && (size = ::read(fd_, piece.data(), piece.size())) < 0)
    if (errno != EINTR)
      throw std::system_error{errno, std::generic_category()};
  buffer_.erase(0, std::exchange(start_, 0));
  buffer_.append(piece.data(), static_cast<std::size_t>(size));
  if (bytes_ == 0)
    refuse_other_formats(buffer_);
  has_ended_ = size == 0;
  return !has_ended_;
}

std::string_view export_reader::next_line(std::size_t longest) {
  for (;;) {
    ++line_;
    std::size_t size = 0;
    do {
      size
        = std::min(buffer_.find('\n', start_ + size), buffer_.size()) - start_;
      if (size > longest)
        throw bad_line{fmt::format("it is longer than {} bytes", longest)};
    } while (start_ + size == buffer_.size() && read_more());
    auto text
      = internal::trimmed(std::string_view{buffer_}.substr(start_, size));
    start_ = std::min(start_ + size + 1, buffer_.size());
    bytes_ += size + 1;
    if (!text.empty() || has_ended_)
      return text;
  }
}

export_head export_reader::read_head() {
  auto text = next_line(longest_head);
  if (text.empty())
    throw bad_line{"there is nothing to read"};
  if (constexpr std::string_view mark = "\xEF\xBB\xBF"; text.starts_with(mark))
    text.remove_prefix(mark.size());
  auto first = text.find("\"leasehold_export\"") != text.npos
                 ? read_export_line(text)
                 : export_end{};
  auto* head = std::get_if<export_head>(&first);
  if (head == nullptr)
    throw bad_line{"it is not the first line of an export"};
  if (head->version != export_head{}.version)
    throw bad_line{fmt::format(
      "it has version {}, which needs a newer leasehold", head->version)};
  return *head;
}

std::optional<exported_record> export_reader::next() {
  auto text = next_line(longest_record);
  if (text.empty() || (has_ended_ && !text.ends_with('}')))
    throw bad_line{"the export is cut short here"};
  auto found = read_export_line(text);
  if (auto* x = std::get_if<exported_record>(&found)) {
    if (x->work_id <= last_id_)
      throw bad_line{fmt::format("work ID {} is repeated or out of order",
                                 printable(x->work_id))};
    last_id_ = x->work_id;
    ++end_.records;
    end_.last_token = std::max(end_.last_token, x->rec.number);
    return std::move(*x);
  }
  auto* last = std::get_if<export_end>(&found);
  if (last == nullptr)
    throw bad_line{"another export begins here"};
  if (last->records != end_.records)
    throw bad_line{fmt::format("it counts {} records, but {} are before it",
                               last->records, end_.records)};
  end_.last_token = std::max(end_.last_token, last->last_token);
  if (!next_line(longest_record).empty())
    throw bad_line{"it follows the end of the export"};
  return std::nullopt;
}

} // namespace leasehold::app

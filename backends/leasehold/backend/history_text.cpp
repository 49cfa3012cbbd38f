// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/history_text.hpp"

#include "leasehold/support/text.hpp"

#include <algorithm>
#include <array>
#include <charconv>

namespace leasehold::internal {

namespace {

/// Returns 0 for text that is not a number, such as a time of "Infinity".
template <class Number>
Number number_in_line(std::string_view text) {
  Number result = 0;
  std::from_chars(text.data(), text.data() + text.size(), result);
  return result;
}

std::int64_t time_in_line(std::string_view text) {
  constexpr std::int64_t year_10000_ms = 253'402'300'799'999;
  return std::clamp<std::int64_t>(number_in_line<std::int64_t>(text), 0,
                                  year_10000_ms)
         * 1000;
}

bool needs_line_escape(char c) {
  return c == '\1' || c == '\2';
}

std::string holder_in_line(std::string_view text) {
  std::string result;
  result.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i)
    if (text[i] == '\2' && i + 1 < text.size()
        && needs_line_escape(text[i + 1]))
      result += text[++i];
    else
      result += text[i] == '\1' ? '\n' : text[i];
  return result;
}

} // namespace

stored_entry stored_entry_of(const backend::row& record) {
  auto is_released = record.exit != exit_mode::none;
  auto reason = record.details.reason;
  return {record.number,
          to_string(is_released ? record.exit : exit_mode::expired),
          {},
          reason == release_reason::none ? "" : to_string(reason),
          record.acquired_us,
          record.updated_us,
          is_released ? 0 : record.expires_us,
          record.state_bytes.value_or(0),
          record.holder_id};
}

std::string to_text(const stored_entry& x) {
  std::string result;
  result.reserve(96 + x.note.size() + x.holder_id.size());
  auto add_text
    = [&result](std::string_view text) { (result += '\t') += text; };
  auto add_number = [&result](char before, auto number) {
    std::array<char, 21> text{before};
    result.append(
      text.data(),
      std::to_chars(&text[1], text.data() + text.size(), number).ptr);
  };
  add_number('\n', x.number);
  add_text(x.exit);
  add_text(x.note);
  add_text(x.reason);
  add_number('\t', x.began_us / 1000);
  add_number('\t', x.updated_us / 1000);
  if (x.expires_us == 0)
    add_text({});
  else
    add_number('\t', x.expires_us / 1000);
  add_number('\t', x.state_bytes);
  result += '\t';
  for (auto c : x.holder_id) {
    if (needs_line_escape(c))
      result += '\2';
    result += c == '\n' ? '\1' : c;
  }
  return result;
}

std::optional<stored_entry> parse_entry(std::string_view text) {
  if (!text.starts_with('\n'))
    return std::nullopt;
  text.remove_prefix(1);
  std::array<std::string_view, 8> fields;
  for (auto& field : fields) {
    auto end = text.find('\t');
    if (end == text.npos)
      return std::nullopt;
    field = text.substr(0, end);
    text.remove_prefix(end + 1);
  }
  return stored_entry{number_in_line<std::int64_t>(fields[0]),
                      std::string{fields[1]},
                      std::string{fields[2]},
                      std::string{fields[3]},
                      time_in_line(fields[4]),
                      time_in_line(fields[5]),
                      time_in_line(fields[6]),
                      number_in_line<std::uint64_t>(fields[7]),
                      holder_in_line(text)};
}

std::string_view first_lines(std::string_view lines, std::size_t count) {
  std::size_t end = 0;
  for (; count > 0 && end != lines.npos; --count)
    end = lines.find('\n', end + 1);
  return lines.substr(0, end);
}

std::string with_loss(std::string_view lines, std::int64_t number,
                      std::string_view note) {
  auto start = '\n' + std::to_string(number) + '\t';
  return replace_all(
    lines, start + "expired\t",
    std::string{start}.append(lost_exit).append("\t").append(note).append("&"));
}

} // namespace leasehold::internal

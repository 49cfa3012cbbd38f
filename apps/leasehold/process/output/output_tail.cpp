// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/output/output_tail.hpp"

#include "leasehold/support/text.hpp"

#include <algorithm>
#include <vector>

namespace leasehold::process {

namespace {

// How much output is kept for `text`. This is enough for a Java stack trace,
// which has up to 1,024 frames.
constexpr std::size_t watched_error_bytes = std::size_t{128} * 1024;
constexpr std::size_t kept_error_bytes = 512;
// The stored history of a run may have room for only this many bytes of error
// output, so stack traces in a longer text are shortened.
constexpr std::size_t certain_error_bytes = 400;
constexpr std::size_t longest_trace_message = 200;
constexpr std::size_t longest_trace_frame = 70;

std::string_view last_bytes(std::string_view bytes, std::size_t count) {
  return bytes.substr(bytes.size() - std::min(bytes.size(), count));
}

bool is_indented(std::string_view line) {
  return line.starts_with(' ') || line.starts_with('\t');
}

/// Whether line `i` is part of a stack trace. Most languages indent their
/// frames. PHP numbers them, and Go indents only the file below each function.
bool is_trace_line(const std::vector<std::string>& lines, std::size_t i) {
  auto& line = lines[i];
  return line.empty() || is_indented(line) || line.starts_with("goroutine ")
         || (line.size() > 1 && line[0] == '#' && internal::is_digit(line[1]))
         || (i + 1 < lines.size() && lines[i + 1].starts_with("\t/"));
}

/// Reduces each stack trace of more than three lines to its first and last
/// line, and truncates long lines in and directly above a trace.
std::string shorten_traces(std::string_view text) {
  auto lines = internal::split(text, '\n');
  std::string result;
  auto add = [&result](std::string_view line, std::size_t limit) {
    result.append(internal::utf8_prefix(line, limit))
      .append(line.size() > limit ? "...\n" : "\n");
  };
  for (std::size_t i = 0, end = 0; i < lines.size(); i = end) {
    for (end = i; end < lines.size() && is_trace_line(lines, end);)
      ++end;
    if (end == i) {
      auto heads_trace = ++end < lines.size() && is_trace_line(lines, end);
      add(lines[i], heads_trace ? longest_trace_message : text.size());
    } else if (end - i <= 3) {
      for (; i < end; ++i)
        add(lines[i], longest_trace_message);
    } else {
      add(lines[i], longest_trace_frame);
      result += "  [" + std::to_string(end - i - 2) + " more lines]\n";
      add(lines[end - 1], longest_trace_frame);
    }
  }
  result.pop_back();
  return result;
}

} // namespace

void output_tail::add(std::string_view bytes) {
  std::lock_guard guard{mtx_};
  bytes_ += last_bytes(bytes, watched_error_bytes);
  if (bytes_.size() > 2 * watched_error_bytes)
    bytes_.erase(0, bytes_.size() - watched_error_bytes);
}

std::string output_tail::text() const {
  std::lock_guard guard{mtx_};
  auto result = bytes_.substr(0, bytes_.find_last_not_of(" \t\r\n") + 1);
  std::erase(result, '\0');
  if (result.size() > certain_error_bytes)
    result = last_bytes(shorten_traces(result), kept_error_bytes);
  auto is_rest = [](char c) { return (c & 0xC0) == 0x80; };
  result.erase(result.begin(), std::ranges::find_if_not(result, is_rest));
  return result;
}

std::string messages_in(std::string_view text, std::size_t count) {
  auto lines = internal::split(text, '\n');
  std::string result;
  for (auto i = lines.size(); i-- > 0 && count > 0;)
    if (!is_trace_line(lines, i) && lines[i].size() > 1) {
      result.insert(0, result.empty() ? lines[i] : lines[i] + '\n');
      --count;
    }
  return result.empty() && !lines.empty() ? lines.back() : result;
}

} // namespace leasehold::process

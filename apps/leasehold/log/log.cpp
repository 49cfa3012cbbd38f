// SPDX-License-Identifier: Apache-2.0
#include "leasehold/log/log.hpp"

#include "leasehold/duration.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/process/file_id.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/runs.hpp"

#include <fcntl.h>
#include <nlohmann/json.hpp>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <ctime>

namespace leasehold::app {

namespace {

constexpr std::array<std::string_view, 4> level_names{"error", "warn", "info",
                                                      "debug"};

// Syslog priorities of the same levels.
constexpr std::array<std::string_view, 4> priorities{"<3>", "<4>", "<6>",
                                                     "<7>"};

std::string_view name_of(log_level level) {
  return level_names.at(static_cast<std::size_t>(level));
}

bool is_plain(std::string_view text) {
  for (std::size_t i = 0; i < text.size(); ++i) {
    auto c = text[i];
    if (static_cast<unsigned char>(c) <= 0x20 || c == '"' || c == '='
        || c == '\\' || internal::hidden_start(text.substr(i)).size > 0)
      return false;
  }
  return !text.empty();
}

// How long a line waits for a slow reader.
constexpr int write_timeout_ms = 100;

bool is_writable(int fd, int wait_ms) {
  pollfd ready{fd, POLLOUT, 0};
  // An error counts as ready, so that write() reports it.
  return ::poll(&ready, 1, wait_ms) != 0;
}

// A terminal polls as writable with room for a few bytes, and a whole line
// would then block. O_NONBLOCK on the inherited descriptor would affect other
// processes too, so the terminal is opened a second time.
process::descriptor reopened_stderr() {
  if (::isatty(STDERR_FILENO) == 0)
    return {};
  return process::above_stdio(process::descriptor{
    ::open("/proc/self/fd/2", O_WRONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY)});
}

// JOURNAL_STREAM is inherited even if standard error was redirected, so the
// device and inode that it names must match.
bool writes_to_journal() {
  auto* named = std::getenv("JOURNAL_STREAM");
  auto actual = process::status_of(STDERR_FILENO);
  return named != nullptr
         && formatted("{}:{}", actual.st_dev, actual.st_ino) == named;
}

std::string text_of(std::string_view event,
                    std::initializer_list<log_field> fields) {
  std::string result{event};
  for (auto& field : fields)
    result += formatted(" {}={}", field.key,
                        is_plain(field.value) ? field.value
                                              : to_json_string(field.value));
  return result;
}

std::string time_and_level(log_level level) {
  return formatted("{} {:<5} ",
                   local_time(std::time(nullptr) * 1'000'000, "%H:%M:%S"),
                   name_of(level));
}

/// The present time in UTC, to the second.
std::string utc_second() {
  auto text = internal::rfc3339(std::time(nullptr) * 1'000'000);
  return text.substr(0, text.find('.')) + 'Z';
}

constexpr std::size_t recent_lines = 20;

} // namespace

logger::logger(log_level level, log_format format)
  : level_(level), format_(format), journald_(writes_to_journal()),
    terminal_(reopened_stderr()) {
  // nop
}

void logger::write(log_level level, std::string_view event,
                   std::initializer_list<log_field> fields) {
  if (!shows(level))
    return;
  auto line = format(level, event, fields);
  std::lock_guard guard{mtx_};
  // The lines that SIGUSR1 requests are not events.
  if (level != log_level::debug && event != "status") {
    recent_.push_back(time_and_level(level) + text_of(event, fields));
    if (recent_.size() > recent_lines)
      recent_.pop_front();
  }
  auto fd = terminal_ ? terminal_.get() : STDERR_FILENO;
  if (!is_writable(fd, lost_lines_ == 0 ? write_timeout_ms : 0)) {
    ++lost_lines_;
    return;
  }
  if (lost_lines_ > 0)
    line.insert(0, format(log_level::warning, "log_lines_lost",
                          {{"lines", std::to_string(lost_lines_)}}));
  line.insert(0, unwritten_);
  // A log that cannot be written must not stop the work.
  auto n = ::write(fd, line.data(), line.size());
  if (n < 0 && errno == EAGAIN) {
    ++lost_lines_;
    return;
  }
  lost_lines_ = 0;
  // The next write starts with the end of a partially written line.
  unwritten_.clear();
  if (n > 0)
    unwritten_ = line.substr(static_cast<std::size_t>(n));
}

std::vector<std::string> logger::recent() const {
  std::lock_guard guard{mtx_};
  return {recent_.begin(), recent_.end()};
}

std::string logger::format(log_level level, std::string_view event,
                           std::initializer_list<log_field> fields) const {
  std::string line;
  if (format_ == log_format::json) {
    nlohmann::ordered_json entry;
    entry["time"] = utc_second();
    entry["level"] = name_of(level);
    entry["event"] = event;
    for (auto& field : fields)
      entry[std::string{field.key}] = field.value;
    line = to_json_text(entry, -1);
  } else {
    line = (journald_ ? "" : time_and_level(level)) + text_of(event, fields);
  }
  if (journald_)
    line.insert(0, priorities.at(static_cast<std::size_t>(level)));
  return line + '\n';
}

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/top/terminal.hpp"

#include "leasehold/process/signals.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/output.hpp"

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <system_error>
#include <utility>

namespace leasehold::app::top {

namespace {

// Switches to the alternate screen, hides the cursor, and turns line wrapping
// off.
constexpr std::string_view enter_screen = "\x1b[?1049h\x1b[?25l\x1b[?7l";
constexpr std::string_view leave_screen = "\x1b[0m\x1b[?7h\x1b[?25h\x1b[?1049l";

// The bytes after ESC [ or ESC O, in xterm, tmux, rxvt and the Linux console.
constexpr std::array<std::pair<std::string_view, std::string_view>, 22>
  key_sequences{
    {{"A", "up"},   {"B", "down"},  {"C", "right"},    {"D", "left"},
     {"H", "home"}, {"1~", "home"}, {"7~", "home"},    {"F", "end"},
     {"4~", "end"}, {"8~", "end"},  {"5~", "page-up"}, {"6~", "page-down"},
     {"P", "f1"},   {"11~", "f1"},  {"[A", "f1"},      {"R", "f3"},
     {"13~", "f3"}, {"S", "f4"},    {"14~", "f4"},     {"[D", "f4"},
     {"17~", "f6"}, {"21~", "f10"}}};

std::string take_sequence(std::string_view& input) {
  auto end = std::min(input.find_first_not_of("0123456789;[", 2), input.size());
  auto sequence = input.substr(2, end - 1);
  input.remove_prefix(2 + sequence.size());
  for (auto [text, name] : key_sequences)
    if (text == sequence)
      return std::string{name};
  return {};
}

void write_to_screen(std::string_view text) {
  print(text);
  std::fflush(stdout);
}

} // namespace

std::string take_key(std::string_view& input) {
  if (input.starts_with("\x1b[") || input.starts_with("\x1bO"))
    return take_sequence(input);
  auto size = internal::decode_utf8(input).size;
  auto key = input.substr(0, size);
  auto first = input.front();
  input.remove_prefix(std::max<std::size_t>(size, 1));
  if (first == '\x1b')
    return "escape";
  if (first == '\r' || first == '\n')
    return "enter";
  if (first == '\x7f' || first == '\b')
    return "backspace";
  if (static_cast<unsigned char>(first) < ' ')
    return formatted("ctrl-{}", static_cast<char>(first + 'a' - 1));
  return std::string{key};
}

full_screen::full_screen() {
  auto all = deadly_signals();
  all.insert(all.end(), {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2,
                         SIGTSTP, SIGCONT, SIGWINCH});
  auto caught = signal_set(all);
  signals_ = open_signalfd(caught);
  // A process in the background is suspended by tcdrain until it is brought to
  // the foreground.
  if (!signals_ || ::tcdrain(STDIN_FILENO) != 0
      || ::tcgetattr(STDIN_FILENO, &saved_) != 0)
    throw std::system_error{errno, std::generic_category(),
                            "cannot use the terminal"};
  ::pthread_sigmask(SIG_BLOCK, &caught, nullptr);
  enter();
}

full_screen::~full_screen() {
  leave();
}

void full_screen::enter() {
  auto raw = saved_;
  raw.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
  raw.c_cc[VMIN] = 1;
  raw.c_cc[VTIME] = 0;
  ::tcsetattr(STDIN_FILENO, TCSANOW, &raw);
  write_to_screen(enter_screen);
  measure();
}

void full_screen::leave() {
  write_to_screen(leave_screen);
  ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &saved_);
}

void full_screen::measure() {
  winsize size{};
  ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
  columns_ = size.ws_col > 0 ? size.ws_col : 80;
  rows_ = size.ws_row > 0 ? size.ws_row : 24;
  shown_.clear();
}

void full_screen::show(std::vector<std::string> lines) {
  lines.resize(rows_);
  std::string text;
  for (std::size_t i = 0; i < lines.size(); ++i)
    if (i >= shown_.size() || lines[i] != shown_[i])
      text += formatted("\x1b[{};1H\x1b[2K{}\x1b[0m", i + 1, lines[i]);
  shown_ = std::move(lines);
  write_to_screen(text);
}

bool full_screen::on_signal() {
  signalfd_siginfo info{};
  if (::read(signals_.get(), &info, sizeof(info)) < 0)
    return false;
  if (info.ssi_signo == SIGTSTP) {
    leave();
    // Stops as Ctrl-Z does, unless no shell could continue this process.
    auto stop = signal_set({SIGTSTP});
    ::raise(SIGTSTP);
    ::pthread_sigmask(SIG_UNBLOCK, &stop, nullptr);
    ::pthread_sigmask(SIG_BLOCK, &stop, nullptr);
    enter();
    return true;
  }
  measure();
  return info.ssi_signo == SIGWINCH || info.ssi_signo == SIGCONT;
}

std::optional<std::vector<std::string>> full_screen::wait(duration limit) {
  std::array<pollfd, 2> sources{
    {{signals_.get(), POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}}};
  std::vector<std::string> keys;
  ::poll(sources.data(), sources.size(),
         static_cast<int>(limit.count() / 1000));
  if (sources[0].revents != 0)
    return on_signal() ? std::optional{keys} : std::nullopt;
  if (sources[1].revents == 0)
    return keys;
  std::array<char, 4096> buffer{};
  auto size = ::read(STDIN_FILENO, buffer.data(), buffer.size());
  if (size <= 0)
    return std::nullopt;
  for (std::string_view input{buffer.data(), static_cast<std::size_t>(size)};
       !input.empty();)
    if (keys.emplace_back(take_key(input)) == "ctrl-l")
      measure();
  return keys;
}

} // namespace leasehold::app::top

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/each/progress_bar.hpp"

#include "leasehold/support/format.hpp"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <string_view>
#include <utility>

namespace leasehold::app {

namespace {

bool can_draw() {
  const auto* kind = std::getenv("TERM");
  return isatty(STDERR_FILENO) != 0 && kind != nullptr
         && std::string_view{kind} != "dumb";
}

/// One write, so that no output of a command comes in between. The cursor
/// returns to where it was.
void draw(std::string_view before, std::string_view text) {
  auto all = formatted("{}\0337{}\0338", before, text);
  [[maybe_unused]] auto written = write(STDERR_FILENO, all.data(), all.size());
}

} // namespace

std::string bar_text(const line_counts& counts, std::size_t columns) {
  auto text = formatted("{} of {} done", counts.done, counts.total);
  for (auto [count, word] : {std::pair{counts.failed, "failed"},
                             std::pair{counts.running, "running"},
                             std::pair{counts.elsewhere, "held elsewhere"}})
    if (count != 0)
      text += formatted(", {} {}", count, word);
  auto width = std::min<std::size_t>(columns / 3, 30);
  auto full = width * counts.done / std::max<std::size_t>(counts.total, 1);
  return formatted("[{:<{}}] {}", std::string(full, '#'), width, text)
    .substr(0, columns - 1);
}

progress_bar::progress_bar(bool is_quiet)
  : is_wanted_(!is_quiet && can_draw()) {
  // nop
}

progress_bar::~progress_bar() {
  hide();
}

void progress_bar::show(const line_counts& counts) {
  // A process in the background leaves the terminal to the shell.
  winsize size{};
  if (!is_wanted_ || ioctl(STDERR_FILENO, TIOCGWINSZ, &size) != 0
      || size.ws_row < 3 || size.ws_col < 3
      || tcgetpgrp(STDERR_FILENO) != getpgrp())
    return hide();
  auto is_new = std::exchange(row_, size.ws_row) != size.ws_row;
  // A cursor in the last row first moves the text up by one.
  draw(is_new ? "\033D\033M" : "",
       formatted("\033[1;{}r\033[{};1H{}\033[K", row_ - 1, row_,
                 bar_text(counts, size.ws_col)));
}

void progress_bar::hide() {
  if (auto row = std::exchange(row_, 0); row != 0)
    draw("", formatted("\033[r\033[{};1H\033[K", row));
}

} // namespace leasehold::app

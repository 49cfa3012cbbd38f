// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>

namespace leasehold::app {

struct line_counts {
  std::size_t total = 0;
  std::size_t done = 0;
  std::size_t failed = 0;
  std::size_t running = 0;
  /// Lines that another process holds.
  std::size_t elsewhere = 0;
};

/// The bar and its counts, in fewer than `columns` characters.
std::string bar_text(const line_counts& counts, std::size_t columns);

/// Shows progress in the last row of the terminal on standard error. Only the
/// rows above it scroll, so commands can write to the terminal as they like.
class progress_bar {
public:
  /// Shows nothing if it `is_quiet`, or if there is no such terminal.
  explicit progress_bar(bool is_quiet);

  progress_bar(const progress_bar&) = delete;
  progress_bar& operator=(const progress_bar&) = delete;

  ~progress_bar();

  bool is_wanted() const {
    return is_wanted_;
  }

  void show(const line_counts& counts);

  /// Gives the row back, until the next `show`.
  void hide();

private:
  const bool is_wanted_;
  /// The row that the bar has; 0 if it has none.
  unsigned row_ = 0;
};

} // namespace leasehold::app

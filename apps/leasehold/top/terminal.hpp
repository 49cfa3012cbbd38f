// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/process/descriptor.hpp"

#include <termios.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app::top {

/// Takes the first key off the input of a terminal: a character, or a name such
/// as "up", "enter", "f10" or "ctrl-l". The result is empty for an unknown
/// escape sequence.
std::string take_key(std::string_view& input);

/// Takes over the terminal's screen for as long as this object lives. The
/// terminal is restored afterwards, and also on Ctrl-Z and on every signal that
/// can be caught.
class full_screen {
public:
  /// @pre Standard input and output are a terminal, and all other threads block
  /// all signals.
  /// @throws std::system_error
  full_screen();

  ~full_screen();

  std::size_t columns() const noexcept {
    return columns_;
  }

  std::size_t rows() const noexcept {
    return rows_;
  }

  /// Writes the lines that differ from those on the screen.
  void show(std::vector<std::string> lines);

  /// Waits up to `limit` for input, and returns the keys that were pressed.
  /// Returns nothing if a signal or the end of the input ends the program.
  std::optional<std::vector<std::string>> wait(duration limit);

private:
  void enter();

  void leave();

  void measure();

  /// Handles a pending signal. Returns false if the program should end.
  bool on_signal();

  process::descriptor signals_;
  termios saved_{};
  std::size_t columns_ = 0;
  std::size_t rows_ = 0;
  std::vector<std::string> shown_;
};

} // namespace leasehold::app::top

// SPDX-License-Identifier: Apache-2.0
//
// What standard output may show, and questions to whoever sits in front of it.
#pragma once

#include "leasehold/globals.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

/// What a cell says at a glance. Colour only repeats what a symbol says.
enum class tone : std::uint8_t { plain, good, quiet, attention, bad };

/// What standard output can show.
struct canvas {
  /// Symbols stand in front of states: programs do not want them.
  bool is_terminal = false;
  bool colors = false;
  bool utf8 = false;
  /// Columns that fit; 0 = as many as there are.
  std::size_t width = 0;

  /// "●", or "*" where UTF-8 cannot be shown.
  std::string_view symbol(tone x) const noexcept;
};

/// Obeys `--color`, NO_COLOR, TERM, COLUMNS and the locale.
canvas canvas_of(const globals& flags);

struct cell {
  std::string text;
  tone color = tone::plain;
};

/// With its colour, if there are colours.
std::string to_text(const cell& x, const canvas& on);

/// Lines with aligned columns. Where they do not fit, the columns in `minor`
/// are left out, the first before the others, then those in `elastic` are cut,
/// the widest before the others, then the lines.
std::string to_table(std::vector<std::vector<cell>> lines,
                     std::span<const std::size_t> minor,
                     std::span<const std::size_t> elastic, const canvas& on);

/// Columns that text takes on a terminal; takes UTF-8.
std::size_t width_of(std::string_view text);

/// Prints aligned columns. @pre All lines have as many cells as the first, and
/// there is one.
void print_table(const std::vector<std::vector<std::string>>& lines);

} // namespace leasehold::app

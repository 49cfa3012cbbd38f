// SPDX-License-Identifier: Apache-2.0
//
// Tables, with the colors, symbols and width that standard output supports.
#pragma once

#include "leasehold/globals.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

/// A cell's color. It only repeats what a symbol says, so nothing is lost
/// without colors.
enum class tone : std::uint8_t { plain, good, quiet, attention, bad };

/// The capabilities of standard output.
struct canvas {
  /// Whether standard output is a terminal. Only then do states such as "held"
  /// get a symbol.
  bool is_terminal = false;
  bool colors = false;
  bool utf8 = false;
  /// In columns; 0 means unlimited.
  std::size_t width = 0;

  /// The symbol for a tone, such as "●" for `good`, or "*" without UTF-8.
  std::string_view symbol(tone x) const noexcept;
};

/// Finds out what standard output supports. It obeys `--color`, NO_COLOR, TERM,
/// COLUMNS and the locale.
canvas canvas_of(const globals& flags);

struct cell {
  std::string text;
  tone color = tone::plain;
};

/// The text, colored if colors are on.
std::string to_text(const cell& x, const canvas& on);

using column_list = std::vector<std::size_t>;

/// Further ways to narrow a table that is too wide, so that no name is cut.
struct table_fallback {
  /// A column to drop from the table, whose cells of `tone::quiet` then go on
  /// lines of their own, below their row.
  std::optional<std::size_t> below = {};

  /// Columns to drop, in order, if shortening others is not enough.
  column_list last = {};

  /// A column of names, which are not shortened. A name that is too long gets a
  /// line to itself, and its row continues on the next line.
  std::optional<std::size_t> name = {};

  /// Columns to shorten as a last resort.
  column_list last_elastic = {};
};

/// Aligns columns. A table that is too wide first drops the columns in `minor`,
/// in order, then shortens those in `elastic`, widest first, and finally
/// truncates lines. @pre All lines have the same number of cells.
std::string to_table(const std::vector<std::vector<cell>>& lines,
                     const column_list& minor, const column_list& elastic,
                     const canvas& on, const table_fallback& otherwise = {});

/// Breaks text into lines of at most `width` columns, between words if it can.
std::vector<std::string> wrap_text(std::string_view text, std::size_t width);

/// Wraps text into lines of at most `width` columns, each with its newline. The
/// first starts with `head`, and the others with `margin`, which must be as
/// wide as `head`.
std::string fill_lines(std::string_view text, std::string_view head = {},
                       std::string_view margin = {}, std::size_t width = 80);

using text_rows = std::vector<std::vector<std::string>>;

/// Prints a table without colors or a width limit. The first row is the header.
void print_table(const text_rows& rows, bool with_header = true);

} // namespace leasehold::app

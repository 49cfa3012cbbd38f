// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/overview/reader.hpp"
#include "leasehold/overview/summary.hpp"
#include "leasehold/text/table.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace leasehold::app::top {

/// The content of `top`, and its reactions to keys. Does no terminal I/O.
class screen {
public:
  explicit screen(std::string store_name) : store_name_(std::move(store_name)) {
    // nop
  }

  void update(fleet_snapshot seen);

  /// Handles a key, named as by `take_key`. Returns false to quit.
  bool press(const std::string& key);

  /// Returns at most `rows` lines. If `rows` is 0, they show all units, without
  /// the cursor and the help on keys.
  std::vector<std::string> draw(const canvas& on, std::size_t rows);

private:
  using lines = std::vector<std::string>;

  enum class mode : std::uint8_t { units, typing, unit, help };

  void type(const std::string& key);

  /// Moves `position` if `key` is a navigation key, and returns whether it is.
  bool move(const std::string& key, std::size_t& position,
            std::size_t count) const;

  /// Filters and sorts the units. The cursor stays on its unit.
  void select();

  lines heading(const canvas& on) const;

  void add_members(lines& to, const canvas& on, std::size_t most) const;

  /// Adds lines for the requests of operators, and for one recent failure that
  /// no unit's condition shows any more.
  void add_news(lines& to, const canvas& on, std::size_t most) const;

  void add_units(lines& to, const canvas& on, std::size_t rows);

  lines unit_lines(const canvas& on) const;

  std::string footer() const;

  std::string store_name_;
  fleet_snapshot seen_;
  /// The units that are shown. They point into `seen_`.
  unit_refs units_;
  std::vector<holder_load> loads_;

  mode mode_ = mode::units;
  std::string filter_;
  bool only_trouble_ = false;
  std::size_t order_ = 0;

  /// The unit under the cursor; empty until a key has moved it.
  std::string chosen_;
  std::size_t cursor_ = 0;
  std::size_t first_unit_ = 0;
  /// The scroll position in the help, or in the details of one unit.
  std::size_t first_line_ = 0;
  std::size_t page_rows_ = 1;
};

} // namespace leasehold::app::top

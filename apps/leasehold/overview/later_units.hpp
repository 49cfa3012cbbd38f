// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/absent_units.hpp"
#include "leasehold/fleet/unit_judge.hpp"

#include <cstddef>
#include <string>

namespace leasehold::app {

/// Handles the records that remain when an overview has reached its size limit.
/// It still adds the units that are in trouble, paused, running or in a pool,
/// up to a second limit, and only counts the others.
class later_units {
public:
  /// `to` already has the units up to the work ID `after`. At most `most` units
  /// in trouble are added to it, and as many others.
  later_units(fleet::overview& to, std::string prefix, const std::string& after,
              std::size_t most);

  void add_page(backend::listing& page);

  /// Call it after the last page. Returns how many units were left out.
  std::size_t finish();

private:
  void add(fleet::unit_report x);

  fleet::overview& to_;
  fleet::unit_judge judge_;
  fleet::absent_units absent_;
  std::size_t room_for_trouble_;
  std::size_t room_for_others_;
  std::size_t omitted_ = 0;
};

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/fleet/overview.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace leasehold::app::http {

/// The query parameters of a fleet page. Invalid values are ignored.
struct page_query {
  /// The work ID that the page /unit shows.
  std::string id = {};

  /// Filters: show only the units with this text, condition or holder, or whose
  /// last failure has this ending.
  std::string text = {};
  std::string condition = {};
  std::string holder = {};
  std::string failure = {};

  /// How far the timeline reaches back; 0 to fit the runs.
  duration span{0};

  /// The page number, counted from 1.
  std::size_t page = 1;

  /// Shows the search field, and does not refresh while the user types.
  bool is_searching = false;

  static page_query parse(std::string_view query);

  bool is_filtered() const noexcept {
    return !(text.empty() && condition.empty() && holder.empty()
             && failure.empty());
  }

  /// Returns a relative URL with these parameters.
  std::string link() const;

  /// Whether the unit passes the filters `condition`, `holder` and `failure`.
  bool selects(const fleet::unit_report& x, std::int64_t now_us) const;
};

} // namespace leasehold::app::http

// SPDX-License-Identifier: Apache-2.0
//
// The timeline: one bar for each run, in the colour of its holder.
#pragma once

#include "leasehold/http/html.hpp"
#include "leasehold/http/page_query.hpp"
#include "leasehold/overview/reader.hpp"
#include "leasehold/overview/summary.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace leasehold::app::http {

/// The colours of holders. A holder keeps its colour while it appears in the
/// overview. Former holders are grey if no colour is free.
class holder_colors {
public:
  void update(const fleet_snapshot& seen);

  /// Returns the CSS class that sets the variable `--c` to the holder's colour.
  std::string of(std::string_view holder) const;

  /// Returns the holder's name with a swatch of its colour.
  html label(std::string_view holder) const;

private:
  std::map<std::string, std::size_t, std::less<>> indexes_;
};

/// The time axis of some units, with the present at its right end.
class timeline {
public:
  /// The axis reaches back as far as `query` says, or else far enough for the
  /// oldest run, but then no more than a day.
  timeline(const unit_refs& units, const page_query& query, std::int64_t now_us,
           const holder_colors& colors);

  /// Returns the links that select another time span.
  html choices() const;

  html axis() const;

  /// The runs of one unit, as SVG.
  html draw(const fleet::unit_report& x) const;

  /// Explains the colours and marks that these units use.
  html legend(const unit_refs& units) const;

private:
  /// Where a time lies on the axis, in percent of the width.
  double position(std::int64_t time_us) const;

  html bar(std::int64_t from_us, std::int64_t to_us, std::string_view kind,
           const std::string& title) const;

  const page_query& query_;
  const holder_colors& colors_;
  std::int64_t now_us_;
  duration span_;
};

} // namespace leasehold::app::http

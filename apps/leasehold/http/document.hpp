// SPDX-License-Identifier: Apache-2.0
//
// The frame of all pages. They have no scripts, and load nothing from other
// hosts.
#pragma once

#include "leasehold/http/html.hpp"
#include "leasehold/metrics/status.hpp"

#include <string>

namespace leasehold::app::http {

struct page_parts {
  std::string title;

  html body;

  /// The fleet's condition, for the header of a page that shows the fleet. Such
  /// a page gets fleet.css.
  html fleet_condition{};

  /// Whether the title warns, even if the process is ready.
  bool has_trouble = false;

  /// Whether the browser reloads the page every five seconds.
  bool refreshes = true;
};

/// A whole page, with the header and the problems of the process that serves
/// it.
std::string make_document(const process_status& x, const page_parts& page);

} // namespace leasehold::app::http

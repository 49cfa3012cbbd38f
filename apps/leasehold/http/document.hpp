// SPDX-License-Identifier: Apache-2.0
//
// What all pages share. They have no scripts, and ask no other host.
#pragma once

#include "leasehold/metrics/status.hpp"

#include <string>
#include <string_view>

namespace leasehold::app::http {

/// Text for HTML: nothing in it is markup, and what would not be visible is
/// escaped as in JSON.
std::string escape_html(std::string_view text);

struct page_parts {
  /// Text.
  std::string title;

  /// HTML, and the CSS that only it needs.
  std::string body;
  std::string_view style = {};

  /// Whether the title warns, even if the process is ready.
  bool has_trouble = false;

  /// Whether it loads itself again every five seconds.
  bool refreshes = true;
};

/// A whole page, with the header and the problems of the process that serves
/// it.
std::string make_document(const process_status& x, const page_parts& page);

} // namespace leasehold::app::http

// SPDX-License-Identifier: Apache-2.0
//
// What the pages of the fleet and of one unit share, as HTML.
#pragma once

#include "leasehold/overview/reader.hpp"
#include "leasehold/text/table.hpp"

#include <string>
#include <string_view>

namespace leasehold::app::http {

extern const std::string_view fleet_style;

/// A word with the symbol and colour of its tone.
std::string badge(const std::string& text, tone color);

std::string badge(fleet::unit_condition x);

/// The ID of a unit, leading to its page.
std::string unit_link(const fleet::unit_report& x);

/// A bar and the numbers; empty without progress.
std::string progress_bar(const fleet::unit_report& x);

/// `title` and `body` are HTML; `id` names it for links.
std::string card(std::string_view id, const std::string& title,
                 const std::string& body, const std::string& tools = {});

/// Says so if the snapshot is missing, old or incomplete.
std::string warnings_of(const fleet_snapshot& x);

} // namespace leasehold::app::http

// SPDX-License-Identifier: Apache-2.0
//
// The fragments that the pages of the fleet and of one unit share.
#pragma once

#include "leasehold/http/html.hpp"
#include "leasehold/overview/reader.hpp"
#include "leasehold/text/table.hpp"

#include <string_view>

namespace leasehold::app::http {

/// A word with the symbol and colour of its tone.
html badge(std::string_view text, tone color);

html badge(fleet::unit_condition x);

/// The worst that can be said of the whole fleet.
html fleet_badge(const fleet_snapshot& x);

/// Whether units belong to pools, and no pool is running.
bool lacks_members(const fleet::overview& all);

/// The ID of a unit, as a link to its page.
html unit_link(const fleet::unit_report& x);

/// A progress bar with its numbers; empty if the unit reports no progress.
html progress_bar(const fleet::unit_report& x);

/// A section with a heading. `id` is its anchor for links.
html card(std::string_view id, const html& title, const html& body,
          const html& tools = {});

/// A warning if the snapshot is missing, old or incomplete; else empty.
html warnings_of(const fleet_snapshot& x);

/// The end of the run's standard error, if that was kept.
html output_of(const run_record& run);

/// The last messages in the run's standard error, without stack traces.
html error_of(const run_record& run);

/// Returns text such as "due Mon 2027-03-01 02:00 CET, attempt 3", without the
/// parts that the run lacks.
html due_of(const run_record& run);

} // namespace leasehold::app::http

// SPDX-License-Identifier: Apache-2.0
//
// How records are shown, to people and to programs.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/fleet/overview.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/table.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

/// "held", "lapsed" (expired, nobody released it), "free" or "retired".
std::string_view state_of(const backend::row& x, std::int64_t now_us);

/// Returns "quarantined", "paused" or "late" where that describes the unit
/// better, and otherwise the state of its record.
std::string_view state_of(const fleet::unit_report& x, std::int64_t now_us);

/// Returns a record as JSON, with the fields of docs/reference/json.md but
/// without its checkpoint. Unknown values are null, never absent.
nlohmann::ordered_json to_json(const backend::row& x, std::int64_t now_us);

/// Writes the fields of `to_json`, and the times of the `last` run unless that
/// is null.
void write_fields(document_writer& out, const backend::row& x,
                  const run_record* last, std::int64_t now_us);

/// The time left on a lease; "-" after its release.
std::string left_of(const backend::row& x, std::int64_t now_us);

/// The current or lapsed holder; empty after a release.
const std::string& holder_of(const backend::row& x);

/// Describes a lease, as in "held by node-b (token 412) for another 18s, or
/// longer if it is renewed".
std::string describe_lease(const backend::row& x, std::int64_t now_us);

/// A table cell for a result of `state_of`, such as "held". On a terminal it
/// has a symbol in front.
cell state_cell(std::string_view state, const canvas& on);

/// How the run of a released lease ended, in the words of `leasehold history`;
/// "unused" if the lease was released without a run.
std::string release_word(const backend::row& x, std::int64_t now_us);

/// The run of the last holder if it is over; else null.
const run_record* ended_run(const fleet::unit_report& x);

cell ending_cell(run_ending x, const canvas& on);

/// How the run before that of the last holder ended.
cell previous_ending_cell(const fleet::unit_report& x, const canvas& on);

/// A long table is printed in parts, each aligned by itself. They all have the
/// columns for progress and notes, and only the first has a header.
enum class table_part : std::uint8_t { whole, first, later };

/// Prints the table of `leasehold list`. `when`, if not empty, labels each row
/// in an extra first column.
void print_records(const globals& flags,
                   const std::vector<fleet::unit_report>& units,
                   const fleet::view& all, table_part part,
                   const std::vector<std::string>& when = {});

/// Prints the table of `leasehold list` from the records alone, without
/// information from pool members or operators' requests.
void print_records(const globals& flags, const std::vector<backend::row>& rows,
                   std::int64_t now_us,
                   const std::vector<std::string>& when = {});

/// Like `shown_id`, but shows only the name if the holder is an operator.
std::string shown_holder(std::string_view holder_id);

} // namespace leasehold::app

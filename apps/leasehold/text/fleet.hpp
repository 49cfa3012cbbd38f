// SPDX-License-Identifier: Apache-2.0
//
// How the members of a fleet and the requests of operators (`fleet::wish`) are
// shown, to people and to programs.
#pragma once

#include "leasehold/fleet/overview.hpp"
#include "leasehold/schedule.hpp"
#include "leasehold/text/document.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

/// Names the work that an operator's pause request applies to.
std::string paused_text(const fleet::wish& x);

/// The next three times after `now_us` at which the schedule calls for a run.
std::array<std::int64_t, 3> next_due_times(const fleet::schedule& times,
                                           std::int64_t now_us);

/// Returns text such as "0 2 * * * UTC; next at 2027-03-01 02:00 UTC, ...",
/// with the due times in this machine's zone. `schedule` is as schedule::text
/// returns it.
std::string schedule_text(const std::string& schedule, std::int64_t now_us);

/// The schedule of a running pool. Empty if the pool has none, or `pool` is
/// empty.
std::string schedule_of(const fleet::view& all, const std::string& pool);

/// What a running pool waits for, as in "waits for pool ...". Empty if it
/// follows no other pool, or need not wait.
std::string wait_of(const fleet::view& all, const std::string& pool);

/// For each pool whose members disagree about the schedule, a text that says
/// how.
std::map<std::string, std::string> schedule_conflicts(const fleet::view& all);

/// For each pool, a text that names the members on which units fail that other
/// members can run. The texts are safe to print.
std::map<std::string, std::string> failing_members(const fleet::view& all);

/// One line that says what an operator's request applies to, who made it, why
/// and until when.
std::string wish_text(const fleet::wish& x);

/// Like `wish_text`, with relative times. The reason comes early, so that it
/// remains visible if the line is truncated.
std::string wish_summary(const fleet::wish& x, std::int64_t now_us);

/// What an operator's request applies to: the work ID or prefix that it pauses,
/// or the holder that it drains. Empty for a handover request.
std::string subject_of(const fleet::wish& x);

/// Describes an operator's pause or handover request for a unit, briefly enough
/// for a table. Empty if there is none.
std::string wish_note(const fleet::view& all, std::string_view work_id);

/// Describes the problems of an entity type: its overdue alarms, and its shards
/// whose requests fail. Empty if it has neither.
std::string health_text(const fleet::type_health& x, std::int64_t now_us);

/// "12 active, 40 requests/s" for a shard of entities; else the unit's
/// progress.
std::string activity_text(const fleet::unit_report& x);

void write_fields(document_writer& out, const fleet::wish& x);

nlohmann::ordered_json to_json(const std::vector<fleet::wish>& all);

nlohmann::ordered_json to_json(const std::vector<fleet::member>& all);

/// Writes the fields of a unit: its lease, the operators' requests that apply
/// to it, its condition and its last run.
void write_fields(document_writer& out, const fleet::unit_report& x,
                  const fleet::view& all);

} // namespace leasehold::app

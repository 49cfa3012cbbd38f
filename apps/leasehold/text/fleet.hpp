// SPDX-License-Identifier: Apache-2.0
//
// How members and wishes are shown, to people and to programs.
#pragma once

#include "leasehold/fleet/overview.hpp"
#include "leasehold/text/document.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

/// `work that starts with "shard-"`, or `all work`.
std::string prefix_text(std::string_view prefix);

/// One line that says what a wish applies to, who made it, why and until when.
std::string wish_text(const fleet::wish& x);

/// The same with times from now, and the reason early enough to survive a cut.
std::string wish_summary(const fleet::wish& x, std::int64_t now_us);

/// The prefix of a pause or the holder of a drain; empty for a handover.
std::string subject_of(const fleet::wish& x);

/// The pause or handover of a unit, short enough for a table; or empty.
std::string wish_note(const fleet::view& all, std::string_view work_id);

/// "12 active, 40 requests/s" for a shard of entities; else the unit's
/// progress.
std::string activity_text(const fleet::unit_report& x);

void write_fields(document_writer& out, const fleet::wish& x);

nlohmann::ordered_json to_json(const std::vector<fleet::wish>& all);

nlohmann::ordered_json to_json(const std::vector<fleet::member>& all);

/// A lease with the wishes that apply to it, its condition and its last run.
/// @pre It has a record.
void write_fields(document_writer& out, const fleet::unit_report& x,
                  const fleet::view& all);

} // namespace leasehold::app

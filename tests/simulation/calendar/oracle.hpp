// SPDX-License-Identifier: Apache-2.0
//
// Judges a diary by the promises of the manual, without the planner's code.
#pragma once

#include "simulation/calendar/diary.hpp"
#include "simulation/checker.hpp"

namespace leasehold::proof {

/// The first broken promise of each unit. At `end`, all must be up to date.
std::vector<violation> judge_diary(const calendar_diary& all, store_time end);

/// Whether a unit had succeeded for a period at the time `at`.
bool has_succeeded(const calendar_job& job, const unit_diary& unit, period x,
                   store_time at);

/// Whether a changed rule leaves a period out, since it has put that before a
/// time that the unit has got past under the former rule.
bool is_left_out(const calendar_job& job, const unit_diary& unit, period x);

/// For people: a line for each rule, order and grant.
std::string diary_text(const calendar_diary& all);

} // namespace leasehold::proof

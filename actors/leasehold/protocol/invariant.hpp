// SPDX-License-Identifier: Apache-2.0
//
// Reports broken invariants, which are checked where a bug would cost a lease.
#pragma once

#include "leasehold/support/log_line.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// Reports that `invariant` does not hold for a unit, and returns the text of
/// the report. The caller ends the work at stake, with that as the reason.
///
/// The report is a log line. With LEASEHOLD_INVARIANTS=abort in the
/// environment, as in all tests, the process then aborts.
std::string broken(std::string_view invariant, std::string_view work_id);

/// If set, gets the reports of `broken` instead of the log. Set it only while
/// no actor runs.
extern std::function<void(const std::string&)> on_broken_invariant;

} // namespace leasehold::internal

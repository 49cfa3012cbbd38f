// SPDX-License-Identifier: Apache-2.0
//
// Pure functions that turn `every` and `once` into the other options of a run.
// Each way to run work gets them from here.
#pragma once

#include "leasehold/fleet/wishes.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/protocol/run_terms.hpp"

#include <expected>

namespace leasehold::internal {

/// A call with `every` or `once`, spelt out.
struct periodic_call {
  run_work call;
  run_terms terms;
  /// `call.due_us` stands for a date.
  bool is_date = false;
};

/// Returns what the call means at `now_us`, or why it is invalid. With
/// `runs_again`, an earlier success does not hold a run with `once` back.
/// @pre `call` has `every` or `once`.
std::expected<periodic_call, std::string>
spell_out(run_work call, run_terms terms, bool runs_again, std::int64_t now_us);

/// Turns `not_due` into an error if this machine's clock is so far behind the
/// store's that the next period had begun there at the call. A scheduler on
/// another machine may have meant that period. `store_us` and `own_us` are the
/// present times of the two clocks.
void doubt_slow_clock(fleet::veto& refusal, const run_work& call,
                      std::int64_t called_us, std::int64_t store_us,
                      std::int64_t own_us);

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// A pure function that turns `every` and `once` into the other options of a
// run. Each way to run work gets them from here.
#pragma once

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

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// The options of the actors' interface, as a request for `resolve`.
#include "leasehold/runner/runner.hpp"

namespace leasehold::internal {

run_request request_of(const runner_options& options) {
  return {.reads_dates = options.policy.reads_dates,
          .again = options.policy.runs_again,
          .afresh = options.afresh,
          .discard = options.discard,
          .waits_for_resume = options.policy.waits_for_resume,
          .time_limit = options.time_limit,
          .progress_within = options.progress_within,
          .late_after = options.late_after};
}

run_request request_of(run_request common, const run_work& call) {
  common.every = call.every;
  common.missed = call.missed;
  common.once = call.once;
  if (call.due_us != 0)
    common.due = to_time(call.due_us);
  common.at_most_every = call.at_most_every;
  // The policy is for all calls, and means only those that can be done already.
  common.again &= call.once || !call.every.empty() || call.due_us != 0;
  common.places = call.places;
  if (call.wait)
    common.wait = true;
  common.poll = call.poll;
  common.timeout = call.timeout;
  return common;
}

} // namespace leasehold::internal

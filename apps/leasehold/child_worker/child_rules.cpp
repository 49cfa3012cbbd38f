// SPDX-License-Identifier: Apache-2.0
//
// What a child's exit means, and when a child is stopped.
#include "leasehold/child_worker/child_worker.hpp"
#include "leasehold/process/guard/guard_loop.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <cstring>

namespace leasehold::app {

using namespace std::chrono_literals;

work_result result_of(const process::child_exit& how,
                      const config::command& rules) {
  using kind = process::child_exit::kind;
  if (how.is_uncertain)
    return {ec::work_threw, "some of its processes may still be running", {}};
  if (how.how == kind::exited
      && how.is_complete.value_or(
        internal::is_one_of(how.code, rules.completed_codes)))
    return completed();
  if (how.how == kind::exited && how.code == 0)
    return succeeded();
  if (how.how == kind::exited
      && internal::is_one_of(how.code, rules.retired_codes))
    return retired();
  auto text = how.detail;
  if (how.how == kind::exited && text.empty())
    text = "the command exited with " + std::to_string(how.code);
  else if (how.how == kind::signalled)
    text = std::string{"the command was ended by signal "}
           + std::to_string(how.code) + " (" + strsignal(how.code) + ")";
  if (how.stop_requested)
    return {ec::cancelled, text + " after it was asked to stop", {}};
  if (how.killed)
    return {ec::cancelled, text + " by leasehold", {}};
  if (how.how == kind::exited
      && internal::is_one_of(how.code, rules.permanent_codes))
    return failed_for_good(std::move(text));
  return failed(std::move(text));
}

void set_limits(process::child_spec& spec, duration ttl, duration grace) {
  spec.grace = grace;
  // While renewals fail, the command may run until shortly before its lease
  // could expire. It is then asked to stop, and is killed while the lease is
  // still valid.
  spec.stop_before = std::min(grace, ttl / 10);
  spec.kill_before = std::clamp<duration>(ttl / 40, 50ms, 500ms);
  if (spec.stop_command.empty())
    return;
  // The stop command runs after the child has ended, and may have to reach
  // another machine. Stop and kill the child earlier, to leave time for that.
  auto reserve = std::min<duration>(ttl / 5, 10s);
  spec.stop_before += reserve;
  spec.kill_before += reserve;
}

duration time_to_stop(duration grace, bool has_stop_command) {
  constexpr std::chrono::seconds longest{process::longest_stop_seconds};
  return has_stop_command ? grace + longest : grace;
}

} // namespace leasehold::app

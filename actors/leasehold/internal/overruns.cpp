// SPDX-License-Identifier: Apache-2.0
#include "leasehold/internal/overruns.hpp"

#include "leasehold/internal/hold.hpp"
#include "leasehold/internal/invariant.hpp"

#include <algorithm>
#include <cstdlib>

namespace leasehold::internal {

namespace {

bool is_busy(const keep& x) {
  auto* busy = hold::busy_flag(x.hold);
  return busy != nullptr && busy->load(std::memory_order_relaxed);
}

} // namespace

bool overruns::watch(const keep& lost, time_point now) {
  if (!is_busy(lost))
    return false;
  // A stop token may fire only as the window ends. Work that obeys it gets a
  // part of the margin to return, which is over before the lease is.
  auto leeway = std::min<duration>(lost.terms->margin / 2,
                                   std::chrono::milliseconds{100});
  auto left = std::max(lost.window->until_end(), window_time::zero());
  watched_.insert_or_assign(lost.hold.id(), lost);
  alarms_.set(lost.hold.id(), now + left + leeway);
  return true;
}

void overruns::clear() {
  watched_.clear();
  alarms_.clear();
}

void overruns::report(const keep& lost, const lease_options& options) {
  if (!is_busy(lost))
    return;
  auto cause = lost.window->why_lost();
  log_line("the work on " + printable(lost.tok.work_id()) + " (token "
           + std::to_string(lost.tok.number())
           + ") is still running, though its lease is lost (" + to_string(cause)
           + "), so another holder may work beside it; "
           + (options.abort_on_overrun
                ? "aborting, as abort_on_overrun asks"
                : "make it return when its stop token fires"));
  options.observer->on_overrun(lost.tok, cause);
  if (options.abort_on_overrun)
    std::abort();
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/renewal/overruns.hpp"

#include "leasehold/protocol/invariant.hpp"
#include "leasehold/renewal/hold.hpp"

#include <algorithm>
#include <cstdlib>

namespace leasehold::internal {

namespace {

void report_overrun(const keep& lost, const lease_options& options) {
  auto cause = lost.window->held() ? ec::lease_window_exhausted
                                   : lost.window->why_lost();
  log_line("the work on " + printable(lost.tok.work_id()) + " (token "
           + std::to_string(lost.tok.number())
           + ") is still running, though its lease is lost (" + to_string(cause)
           + "), so another holder may work beside it; "
           + (options.abort_on_overrun
                ? "aborting, as abort_on_overrun asks"
                : "make it end as soon as it is asked to stop"));
  options.observer->on_event(
    {.kind = event_kind::overrun, .tok = lost.tok, .result = {.code = cause}});
  if (options.abort_on_overrun)
    std::abort();
}

// How often a running handler is checked. An ending RENEWAL therefore notices
// within this time that the handler has returned.
constexpr duration overrun_poll = std::chrono::milliseconds{100};

} // namespace

void overruns::clear() {
  watched_.clear();
  alarms_.clear();
}

void overruns::watch(const keep& ended) {
  if (!ended.hold || !hold::is_busy(ended.hold))
    return;
  auto now = self_->clock().now();
  // The window is the time for which the holder can be sure of its lease, and
  // ends `margin` before the lease expires. The work's stop token may fire only
  // then, and the handler needs some time to return. So report the handler only
  // after a leeway of at most half the margin.
  auto leeway = std::min<duration>(ended.terms->margin / 2,
                                   std::chrono::milliseconds{100});
  auto limit
    = now + std::max(ended.window->until_end(), window_time::zero()) + leeway;
  watched_.insert_or_assign(ended.hold.id(), entry{ended, limit});
  alarms_.set(ended.hold.id(), std::min(limit, now + overrun_poll));
  alarms_.arm(self_, renewal_impl{self_});
}

void overruns::look(const lease_options& options) {
  auto now = self_->clock().now();
  while (auto id = alarms_.pop_due(now))
    check(*id, now, options);
  alarms_.arm(self_, renewal_impl{self_});
}

void overruns::check(caf::actor_id id, caf::actor_clock::time_point now,
                     const lease_options& options) {
  auto node = watched_.extract(id);
  auto& x = node.mapped();
  if (!hold::is_busy(x.held.hold))
    return;
  if (now >= x.limit) {
    report_overrun(x.held, options);
    return;
  }
  alarms_.set(id, std::min(x.limit, now + overrun_poll));
  watched_.insert(std::move(node));
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// The scene "load" is the scene "leases" with busy schedulers, and with a store
// in which different units can have the same fencing token.
#include "simulation/simulation.hpp"
#include "simulation/stage.hpp"

#include <algorithm>
#include <memory>

namespace leasehold::proof {

namespace {

void add_load_faults(plan& what, fault_kind kind, ticks longest, ticks until) {
  for (auto n = what.luck.between(2, 8); n > 0; --n) {
    fault x{kind, what.luck.between(2 * second, until)};
    x.lasts = std::min(what.luck.between(millisecond, longest), until - x.at);
    x.who = what.luck.below(what.nodes.size());
    // Faults of one kind never overlap, so that no replica lags across another
    // failover.
    auto overlaps = [&](const fault& y) {
      return y.kind == kind && y.at <= x.at + x.lasts && x.at <= y.at + y.lasts;
    };
    if (std::ranges::none_of(what.faults, overlaps))
      what.faults.push_back(x);
  }
}

/// Checks that load alone costs no lease: neither while its work runs, nor
/// between the last checkpoint and the release.
void check_all_are_kept(run_report& got) {
  for (auto& x : got.story.marks)
    if (x.kind == mark_kind::lost)
      got.violations.push_back(
        {"kept", x.work, x.at, x.by + " lost it, though it was only busy"});
  // A release may overtake a renewal, which is then refused without harm.
  for (auto& x : got.story.calls)
    if (x.code == ec::lease_expired && x.op != backend::op_kind::renew
        && x.work.starts_with('p'))
      got.violations.push_back(
        {"kept", x.work, x.end, x.by + " let it lapse before its release"});
}

} // namespace

run_report simulate_load(run_options how) {
  how.length = 1200 * second;
  auto calm = how.length * 4 / 5;
  plan what{how.seed, how.length};
  what.has_weak_store = true;
  for (auto& x : what.nodes)
    x.has_load = true;
  auto ttl = what.ttl.count() * microsecond;
  auto has_only_load = how.seed % 3 == 0;
  if (has_only_load)
    what.faults.clear();
  else
    add_load_faults(what, fault_kind::failover, ttl, calm);
  add_load_faults(what, fault_kind::starve, 3 * ttl, calm);
  auto world = std::make_unique<stage>(how, std::move(what));
  world->run();
  auto result = world->report();
  if (has_only_load)
    check_all_are_kept(result);
  return result;
}

} // namespace leasehold::proof

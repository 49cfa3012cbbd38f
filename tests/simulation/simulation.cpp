// SPDX-License-Identifier: Apache-2.0
#include "simulation/simulation.hpp"

#include "simulation/stage.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace leasehold::proof {

namespace {

std::vector<std::string>
some_of(dice& luck, const std::vector<std::string>& all, double p) {
  std::vector<std::string> result;
  for (auto& x : all)
    if (luck.chance(p))
      result.push_back(x);
  return result;
}

} // namespace

plan::plan(std::uint64_t seed, ticks length) {
  // Neighbouring seeds shall have nothing in common.
  dice all{dice{seed}.next()};
  luck = all.split();
  constexpr std::int64_t ttls[] = {2, 5, 10, 20, 30, 60, 300};
  ttl = std::chrono::seconds{ttls[all.below(std::size(ttls))]};
  tells_releases = all.chance(0.5);
  same_names = all.chance(0.5);
  in_bursts = all.chance(0.5) ? 0.8 : 0;
  in_order = all.chance(0.5) ? 0.9 : 0.2;
  auto processes = static_cast<std::size_t>(all.between(2, 5));
  // About so many leases can be renewed in the time that a run may take.
  auto leases = std::clamp<std::int64_t>(ttl.count() / 2'000'000, 1, 12);
  std::vector<std::string> units;
  for (std::int64_t i = 0; i < leases; ++i)
    units.push_back((i % 2 == 0 ? "p" : "P") + std::to_string(i / 2));
  auto part = [&](double least, double most) {
    auto whole = static_cast<double>(ttl.count());
    return duration{all.between(static_cast<std::int64_t>(whole * least),
                                static_cast<std::int64_t>(whole * most))};
  };
  auto drifts = all.chance(0.5);
  auto limited = all.chance(0.3);
  for (std::size_t i = 0; i < processes; ++i) {
    node_plan x;
    x.holder_id = std::string{static_cast<char>('a' + i)};
    x.ttl = ttl;
    x.seed = all.next();
    if (drifts)
      x.rate = 1 + static_cast<double>(all.between(-9, 9)) / 1000;
    x.units = some_of(all, units, 0.8);
    x.max_held = limited ? static_cast<std::uint32_t>(all.between(0, 3)) : 0;
    x.idle = part(0.3, 1);
    x.rerun = part(0.01, 0.5);
    x.backoff = part(0.1, 0.5);
    x.calm = length * 4 / 5;
    x.grace = std::min<duration>(part(0, 0.5), std::chrono::seconds{20});
    x.elections = some_of(all, {"leader"}, 0.5);
    x.locks = some_of(all, {"lock"}, 0.5);
    x.by_hand = some_of(all, {"hand", "Hand"}, 0.4);
    // Members poll, which is costly over an hour of short leases.
    x.fleet.enabled = seed % 25 == 0 && x.seed % 4 != 0;
    x.fleet.poll = ttl / 2;
    nodes.push_back(std::move(x));
  }
  add_faults(all, length * 4 / 5, 8);
}

void plan::add_faults(dice& all, ticks until, int most) {
  // Each kind of fault is left out half of the time.
  auto whole = ttl.count() * microsecond;
  for (int i = 0; i <= static_cast<int>(last_fault_kind); ++i) {
    auto kind = static_cast<fault_kind>(i);
    auto wanted = all.chance(0.5);
    auto many = all.between(1, most);
    for (std::int64_t n = 0; n < many; ++n) {
      fault x;
      x.kind = kind;
      x.at = all.between(2 * second, until);
      x.lasts = all.between(whole / 20, whole * 2);
      x.who = all.below(nodes.size() + 1);
      x.rate = static_cast<double>(all.between(5, 60)) / 100;
      auto always = kind == fault_kind::cut || kind >= fault_kind::down;
      if (always)
        x.rate = 1;
      else
        x.lasts *= 5;
      x.lasts = std::min(x.lasts, until - x.at);
      if (wanted)
        faults.push_back(x);
    }
  }
  std::stable_sort(faults.begin(), faults.end(),
                   [](auto& a, auto& b) { return a.at < b.at; });
}

namespace {

bool breaks(const run_report& x, const std::string& rule) {
  return std::any_of(x.violations.begin(), x.violations.end(),
                     [&](auto& y) { return y.rule == rule; });
}

} // namespace

run_report simulate(const run_options& how) {
  if (how.scene == "load")
    return simulate_load(how);
  if (how.scene == "entities")
    return simulate_entities(how);
  if (how.scene == "due")
    return simulate_due(how);
  if (how.scene == "calendar")
    return simulate_calendar(how);
  if (how.scene == "waits")
    return simulate_waits(how);
  if (how.scene == "shares")
    return simulate_shares(how);
  if (how.scene == "places")
    return simulate_places(how);
  if (how.scene == "service")
    return simulate_service(how);
  if (how.scene == "check")
    return simulate_check(how);
  if (how.scene == "table")
    return simulate_table(how);
  if (how.scene == "ordinary")
    return simulate_ordinary(how);
  if (how.scene != "leases")
    return simulate_fleet(how);
  plan what{how.seed, how.length};
  auto world = std::make_unique<stage>(how, std::move(what));
  world->run();
  return world->report();
}

std::vector<fault> shrink(run_options how, const run_report& failed) {
  auto& rule = failed.violations.front().rule;
  auto kept = failed.faults;
  // Halves, quarters, ... then one by one.
  for (auto part = (kept.size() + 1) / 2; part > 0 && !kept.empty();
       part = part == 1 ? 0 : (part + 1) / 2) {
    for (std::size_t i = 0; i < kept.size();) {
      auto fewer = kept;
      auto first = fewer.begin() + static_cast<std::ptrdiff_t>(i);
      auto last
        = first + static_cast<std::ptrdiff_t>(std::min(part, fewer.size() - i));
      fewer.erase(first, last);
      how.faults = fewer;
      if (breaks(simulate(how), rule))
        kept = std::move(fewer);
      else
        i += part;
    }
  }
  return kept;
}

std::string describe(const run_options& how, const run_report& failed) {
  auto result = "seed " + std::to_string(how.seed) + " broke "
                + std::to_string(failed.violations.size()) + " times, first\n";
  for (std::size_t i = 0;
       i < std::min<std::size_t>(3, failed.violations.size()); ++i) {
    auto& x = failed.violations[i];
    result += "  " + x.rule + " " + x.work + ": " + x.text + "\n";
  }
  if (failed.faults.empty())
    return result;
  auto faults = shrink(how, failed);
  result += "with " + std::to_string(faults.size()) + " of "
            + std::to_string(failed.faults.size()) + " faults\n";
  for (auto& x : faults)
    result += "  " + to_string(x) + "\n";
  return result;
}

} // namespace leasehold::proof

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/status_log.hpp"

#include "leasehold/log/log.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/quantity.hpp"

namespace leasehold::app {

namespace {

std::string number_or_dash(std::int64_t x) {
  return x == 0 ? "-" : std::to_string(x);
}

bool runs_or_has_problem(const unit_status& x) {
  using enum shown_phase;
  return internal::is_one_of(
    x.phase, std::array{running, backoff, stopping, dead, quarantined});
}

void write_unit(const pool_status& pool, const unit_status& x, steady_time now,
                logger& log) {
  log.write(
    log_level::info, "status",
    {{"pool", pool.name},
     {"work", x.work_id},
     {"state", std::string{name_of(x.phase)}},
     {"token", number_or_dash(x.number)},
     {"left", x.number == 0 ? "-" : elapsed(x.window_end - now)},
     {"since", elapsed(now - x.since)},
     {"checkpoint", x.stored_at ? elapsed(now - *x.stored_at) + " ago" : "-"},
     {"detail", x.problem.empty() ? "-" : x.problem}});
}

} // namespace

void write_status(const process_status& x, logger& log) {
  auto checks = check_health(x);
  std::string problems;
  // The store is probed only with an HTTP server or a service manager.
  auto unknown = !x.store.known && !x.outage;
  for (auto& check : checks)
    if (!check.good && !(unknown && check.name == "store"))
      problems += (problems.empty() ? "" : "; ") + std::string{check.name}
                  + ": " + check.detail;
  log.write(log_level::info, "status",
            {{"holder", x.holder_id},
             {"up", elapsed(x.now - x.started)},
             {"detail", problems.empty() ? "healthy" : problems}});
  for (auto& wish : x.view.wishes)
    log.write(log_level::info, "status",
              {{"wish", to_string(wish.kind)}, {"detail", wish_text(wish)}});
  for (auto& pool : x.pools) {
    auto counts = count(pool);
    auto in = [&counts](shown_phase phase) {
      return std::to_string(counts.in(phase));
    };
    log.write(log_level::info, "status",
              {{"pool", pool.name},
               {"units", std::to_string(pool.units.size())},
               {"held", std::to_string(counts.held)},
               {"elsewhere", in(shown_phase::elsewhere)},
               {"backoff", in(shown_phase::backoff)},
               {"retired", in(shown_phase::retired)},
               {"dead", in(shown_phase::dead)},
               {"quarantined", in(shown_phase::quarantined)},
               {"paused", in(shown_phase::paused)}});
    for (auto& unit : pool.units)
      if (runs_or_has_problem(unit))
        write_unit(pool, unit, x.now, log);
  }
  for (auto& each : x.elections)
    log.write(log_level::info, "status",
              {{"election", each.name},
               {"state", each.number != 0     ? "leading"
                         : each.paused        ? "paused"
                         : each.led_elsewhere ? "standby"
                                              : "not leading"},
               {"token", number_or_dash(each.number)},
               {"since", elapsed(x.now - each.since)}});
}

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
//
// How a timetable replaces the options of a pool.
#pragma once

#include "leasehold/fleet/options.hpp"

#include <algorithm>
#include <tuple>

namespace leasehold::fleet {

/// Fills in the defaults of a timetable, and clamps its durations to their
/// limits. `rerun` stays as it is: see `rerun_in_force`.
inline timetable within_limits(timetable x) {
  constexpr auto zero = duration::zero();
  auto has_times = x.schedule || !x.after.empty();
  x.only_triggered = x.only_triggered && !has_times;
  x.jitter = std::clamp(x.jitter, zero, internal::max_duration);
  x.deadline
    = std::clamp(x.deadline, zero, has_times ? internal::max_duration : zero);
  x.late_after = std::clamp(x.late_after, zero,
                            x.only_triggered ? zero : internal::max_duration);
  x.backoff = x.backoff <= zero ? timetable{}.backoff
                                : std::min(x.backoff, internal::max_duration);
  return x;
}

inline timetable timetable_of(const options& x, duration rerun,
                              duration backoff) {
  return {x.schedule,       x.missed, x.jitter, x.deadline, x.late_after,
          x.only_triggered, rerun,    backoff,  x.after};
}

/// Why a pool cannot have this timetable; empty if it can.
inline std::string timetable_problem(const timetable& x,
                                     const std::string& pool) {
  if (!x.after.empty() && x.after == pool)
    return "pool " + internal::printable(pool)
           + " runs after itself; name another pool in fleet.after";
  auto why = x.schedule ? x.schedule->zone_problem(system_store_clock()()) : "";
  return why.empty() ? why
                     : why
                         + "; name one, as in schedule{\"0 2 * * *\", "
                           "\"UTC\"}";
}

/// Copies the timetable `x` into a pool's options. Returns whether that has
/// changed anything.
inline bool apply_timetable(const timetable& x, options& to, duration& rerun,
                            duration& backoff) {
  auto text = [](auto& times) { return times ? times->text() : std::string{}; };
  auto given = std::tie(x.missed, x.jitter, x.deadline, x.late_after,
                        x.only_triggered, x.rerun, x.backoff, x.after);
  auto own = std::tie(to.missed, to.jitter, to.deadline, to.late_after,
                      to.only_triggered, rerun, backoff, to.after);
  if (own == given && text(to.schedule) == text(x.schedule))
    return false;
  own = given;
  to.schedule = x.schedule;
  return true;
}

} // namespace leasehold::fleet

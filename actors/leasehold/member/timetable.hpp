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
  x.only_triggered = x.only_triggered && !x.schedule;
  x.jitter = std::clamp(x.jitter, zero, internal::max_duration);
  x.deadline
    = std::clamp(x.deadline, zero, x.schedule ? internal::max_duration : zero);
  x.late_after = std::clamp(x.late_after, zero,
                            x.only_triggered ? zero : internal::max_duration);
  x.backoff = x.backoff <= zero ? timetable{}.backoff
                                : std::min(x.backoff, internal::max_duration);
  return x;
}

/// Copies the timetable `x` into a pool's options. Returns whether that has
/// changed anything.
inline bool apply_timetable(const timetable& x, options& to, duration& rerun,
                            duration& backoff) {
  auto text = [](auto& times) { return times ? times->text() : std::string{}; };
  auto given = std::tie(x.missed, x.jitter, x.deadline, x.late_after,
                        x.only_triggered, x.rerun, x.backoff);
  auto own = std::tie(to.missed, to.jitter, to.deadline, to.late_after,
                      to.only_triggered, rerun, backoff);
  if (own == given && text(to.schedule) == text(x.schedule))
    return false;
  own = given;
  to.schedule = x.schedule;
  return true;
}

} // namespace leasehold::fleet

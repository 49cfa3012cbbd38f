// SPDX-License-Identifier: Apache-2.0
//
// The known exceptions to the rules of `judge_day`, each with its reason. The
// manual names each of them.
#pragma once

#include <string_view>

namespace leasehold::proof {

struct day_limit {
  /// The one rule of the judge that may be broken. All others still apply.
  std::string_view rule;
  /// The names of the ways (see ways.hpp) that may break the rule, each
  /// followed by a space. If this is empty, all may.
  std::string_view ways;
  /// Whether the limit applies only if a stop or a handover falls into an
  /// outage.
  bool needs_overlap;
  std::string_view reason;
};

inline constexpr day_limit day_limits[] = {
  {"cleanup", "runner leader semaphore lock ", false,
   "the caller hears of an outage 5 s after its work has ended, while the "
   "lease actor goes on with the release"},
  {"first-attempt", "lock ", false,
   "a lock fails at once if the store refuses its first attempt"},
  {"no-checkpoint", "lock semaphore ", false,
   "locks and places have no checkpoint"},
  {"handover", "lock semaphore ", false,
   "locks and places are not handed over"},
  {"unclaimed", "", false,
   "a unit that nobody could take for 10 s is uncovered or late until the "
   "first attempt after the outage"},
  {"unused-grant", "", true,
   "an actor ends 5 s after its exit message if an outage hides the result of "
   "its acquire, and the lease actor returns that grant"},
  {"record", "", true,
   "a process that stops in an outage leaves its record as a member or a "
   "waiter to lapse, since that guards no work"},
};

} // namespace leasehold::proof

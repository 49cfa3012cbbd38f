// SPDX-License-Identifier: Apache-2.0
//
// An ordinary day: processes with default settings get one piece of work done
// in each of some ways, while nothing happens that a lease does not outlast.
#pragma once

#include "simulation/simulation.hpp"
#include "simulation/ways.hpp"

namespace leasehold::proof {

inline constexpr ticks day_ttl = 30 * second;

/// A process that stays away for so long does not return.
inline constexpr ticks for_good = 3600 * second;

struct day_plan {
  std::vector<const way*> ways;
  std::size_t processes = 2;
  std::vector<fault> events{};
};

/// A call of a process to the store.
struct day_call {
  ticks at = 0;
  std::size_t place = 0;
  /// The moment that the first way was in.
  moment when = moment::waiting;
  /// "renew pool", for example.
  std::string what;
};

struct day_report {
  run_report run;
  /// This is filled only for a day without events.
  std::vector<day_call> calls;

  struct timing {
    ticks done_at = never;
    ticks slowest_answer = 0;
  };

  /// One for each way.
  std::vector<timing> timings;
};

/// Whether the store is unreachable during this fault.
bool hits_store(const fault& x);

/// Two days with the same seed and ways are equal up to the first event.
day_report play_day(const run_options& how, const day_plan& what);

/// Plays the day, and judges it by `quiet`, the same day without events. The
/// rules, besides those of the checker:
///
///   again     a finished run, a confirmed step or a request was done again
///   failure   a history or a count shows a failure, or a lease was lost
///   request   a request failed that had time left
///   alert     an observer or `leasehold check` reported trouble
///   ttl       a lease lapsed, or was left to
///   delay     it took much longer than the events did
///   order     an actor was down before its leases were released
///   handover  a holder did not obey one
///   shutdown  an actor was left after a stop
///
/// day_limits.hpp has some narrower ones.
run_report judge_day(const run_options& how, const day_plan& what,
                     const day_report& quiet);

} // namespace leasehold::proof

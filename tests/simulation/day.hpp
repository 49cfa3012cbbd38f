// SPDX-License-Identifier: Apache-2.0
//
// Simulates an "ordinary day": processes with default settings finish some work
// with each of the chosen ways of holding a lease (see ways.hpp). The only
// faults are those that must not cost a lease.
#pragma once

#include "simulation/simulation.hpp"
#include "simulation/ways.hpp"

namespace leasehold::proof {

inline constexpr ticks day_ttl = 30 * second;

/// A downtime of this length means that the process never returns.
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
  /// The phase, such as waiting or working, that the process was in with the
  /// lease of the first of `day_plan::ways`.
  moment when = moment::waiting;
  /// The operation and its subject, such as "renew pool".
  std::string what;
};

struct day_report {
  run_report run;
  /// The calls to the store. It is filled only if no restart or fault is
  /// planned.
  std::vector<day_call> calls;

  struct timing {
    ticks done_at = never;
    ticks slowest_answer = 0;
  };

  /// One entry for each of `day_plan::ways`.
  std::vector<timing> timings;
};

/// Whether the store is unreachable during this fault.
bool hits_store(const fault& x);

/// Simulates one day. Two days with the same seed and `what.ways` are identical
/// up to the first of `what.events`.
day_report play_day(const run_options& how, const day_plan& what);

/// Plays the day, and judges it by `quiet`, the same day without events. The
/// rules, besides those of the checker:
///
///   again     a finished run, a confirmed step or a request was done again
///   failure   a history or a count shows a failure, or a lease was lost
///   request   a request failed that had time left
///   alert     an observer or `leasehold check` reported trouble
///   ttl       a lease lapsed, or was left to lapse
///   delay     the work was delayed much longer than the events lasted
///   order     an actor was down before its leases were released
///   handover  a holder did not obey a handover
///   shutdown  an actor was left after a stop
///
/// day_limits.hpp names a few more specific rules.
run_report judge_day(const run_options& how, const day_plan& what,
                     const day_report& quiet);

} // namespace leasehold::proof

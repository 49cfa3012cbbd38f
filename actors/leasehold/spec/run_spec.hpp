// SPDX-License-Identifier: Apache-2.0
//
// The one description of a run. Only `resolve` makes one.
#pragma once

#include "leasehold/schedule/calendar.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

namespace leasehold::internal {

/// What has started a run. It decides what a stop means.
enum class run_owner : std::uint8_t {
  /// A pool or an election. A stop is its usual end, and no error.
  service,
  /// A caller who waits for this one run, and gets an error after a stop.
  caller,
  /// Such a caller behind the C interface, who does the work itself. A pause or
  /// a handover reaches that work only if it asks.
  foreign,
  /// An entity or a singleton has no work to complete, and ends by a stop.
  host,
};

/// Whether a run is for an earlier time than its call, so that another follows.
enum class sequel : std::uint8_t {
  none,
  after_success,
  /// The next run also follows a failure of the work.
  after_any_end,
};

namespace when {

/// Whenever the lease is free: a plain run, or a service.
struct any_time {};

/// Unless the last success began less than `length` ago.
struct min_gap {
  duration length;
};

/// Unless any run has succeeded.
struct once {
  /// The unit runs even then.
  bool again = false;
};

/// Unless a run for the time `due` has succeeded.
struct named_time {
  store_time due;
  /// `due` is midnight in UTC and stands for a date. The unit's schedule may
  /// give that date another time.
  bool is_date = false;
  /// The unit runs even after a success for `due`.
  bool again = false;
  /// A gap that must have passed too.
  std::optional<min_gap> gap = {};
};

/// A schedule that is offered once: the caller starts what it calls for.
struct each_period {
  calendar times;
  /// The time of the call, by this machine's clock.
  store_time called = {};
  /// The period in which that time lies.
  named_time present = {};
  /// Never `skip`.
  fleet::missed_mode missed = fleet::missed_mode::once;
  /// The caller can run the work again, and so for an earlier time first.
  bool may_repeat = false;
};

/// In a pool: `pool_pauses::rerun` after each success.
struct on_interval {};

/// In a pool: at the due times of its schedule.
struct on_schedule {};

/// In a pool: only when an operator has asked for it.
struct on_trigger {};

} // namespace when

using cadence
  = std::variant<when::any_time, when::min_gap, when::once, when::named_time,
                 when::each_period, when::on_interval, when::on_schedule,
                 when::on_trigger>;

namespace held_as {

struct run {
  /// A retired record is acquired all the same, as by a singleton.
  bool takes_retired = false;
};

/// Finds what a run would find, and leaves no trace.
struct dry_run {};

/// Has no checkpoint, and changes nothing of the unit.
struct lock {};

/// A lock that is held beside other readers.
struct reader {};

/// A lock on one of the `count` places of a semaphore.
struct place {
  std::uint32_t count = 1;
  /// The place is released as unused, however the work ends.
  bool is_dry_run = false;
};

} // namespace held_as

using hold_kind = std::variant<held_as::run, held_as::dry_run, held_as::lock,
                               held_as::reader, held_as::place>;

/// What a run does with the checkpoint of a success, or of other work.
struct old_state_rule {
  enum class choice : std::uint8_t {
    /// Nobody has chosen, so the run is refused.
    open,
    /// The run starts without it, and a success clears its own.
    afresh,
    resume,
  };

  choice chosen = choice::open;
  /// A checkpoint for which the run would be refused is cleared instead.
  bool discards = false;

  bool is_afresh() const {
    return chosen == choice::afresh;
  }

  bool resumes_any() const {
    return chosen == choice::resume;
  }
};

/// What a single run waits for. A pool has its own ways to wait.
struct wait_rule {
  enum class extent : std::uint8_t { none, for_holder, for_holder_and_pause };

  extent waits = extent::none;
  /// These two are as in acquire_request.
  duration poll{0};
  duration timeout{0};
  /// The caller holds the name already: see acquire_request::is_nested.
  bool is_nested = false;

  bool waits_at_all() const {
    return waits != extent::none;
  }
};

/// Each limit is absent or greater than zero.
struct run_limits {
  /// A pool has its time limit in its `failure_policy` instead.
  std::optional<duration> time = {};
  std::optional<duration> progress_within = {};
  std::optional<duration> late_after = {};
  /// The length of the call's period, if `late_after` follows from that.
  std::optional<duration> period = {};
};

/// How long the unit of a pool rests after a success, and after a first
/// failure.
struct pool_pauses {
  duration rerun{0};
  duration backoff{0};
};

/// The options with which a run that was refused for its checkpoint would
/// start.
struct state_choice {
  old_state_rule state = {};
  /// Replaces the due time.
  std::optional<store_time> due = {};
  /// `every` with the value "day" replaces all options about times.
  bool is_daily = false;
};

struct run_spec {
  run_owner owner = run_owner::caller;
  cadence when = {};
  old_state_rule state = {};
  hold_kind hold = {};
  wait_rule wait = {};
  run_limits limits = {};
  /// Absent for a single run.
  std::optional<pool_pauses> pool = {};
  /// Writes a choice as a line for a shell. If null, it is written as code.
  std::function<std::string(const state_choice&)> spell = {};

  template <class Cadence>
  bool runs() const {
    return std::holds_alternative<Cadence>(when);
  }

  template <class Kind>
  bool is() const {
    return std::holds_alternative<Kind>(hold);
  }

  /// Both pauses are zero for a single run.
  pool_pauses pauses() const {
    return pool.value_or({});
  }

  /// The time that the caller has named, also by its period; or null.
  const when::named_time* named_time() const {
    const auto* period = std::get_if<when::each_period>(&when);
    return period != nullptr ? &period->present
                             : std::get_if<when::named_time>(&when);
  }

  when::named_time* named_time() {
    auto* period = std::get_if<when::each_period>(&when);
    return period != nullptr ? &period->present
                             : std::get_if<when::named_time>(&when);
  }

  /// Sets the time of a call with `every`, and all that follows from it.
  void call_at(store_time called);

  /// The least time from the start of the last success to this run.
  std::optional<duration> min_gap() const;

  /// Whether a schedule or an operator's trigger decides when the unit runs.
  bool has_schedule() const {
    return runs<when::on_schedule>() || runs<when::on_trigger>();
  }

  /// Whether a success means that the work is done, for good or for some time.
  bool is_job() const {
    return !runs<when::any_time>();
  }

  /// Whether the lease serves only to exclude others.
  bool is_lock() const {
    return is<held_as::lock>() || is<held_as::reader>() || is<held_as::place>();
  }

  /// The number of places of the semaphore; 0 for any other lease.
  std::uint32_t places() const;

  bool is_dry_run() const;

  /// Whether a retired unit keeps the run from starting.
  bool skips_retired() const;
};

using run_spec_ptr = std::shared_ptr<const run_spec>;

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/slot.hpp"

#include <functional>
#include <optional>
#include <string>

namespace leasehold {

/// How one run ended: `tok` (empty without a grant), the result in `code`,
/// `also` and `detail`, the `recorded` exit, and why the lease was `lost`.
using run_report = internal::run_report;

/// How a RUNNER or LEADER waits, reports and repeats. The callbacks may be
/// null; they run in the actor, and must not throw or wait for it.
struct run_policy {
  /// Reads the wishes before each attempt as well as after its grant, so that
  /// the record of paused work stays untouched.
  bool reads_wishes_first = false;

  /// Whether `wait` covers a pause. If not, a pause fails the call, unless
  /// `on_wait` has already reported a holder.
  bool waits_for_resume = true;

  /// Whether `wait` covers an outage of any length, with a retry each second.
  /// Otherwise it covers one that is shorter than the ttl.
  bool waits_out_outages = false;

  /// After a loss, delays the report until the history has recorded it (at most
  /// 500 ms), and after a fence until `detail` can name the new holder. For
  /// programs that exit right afterwards.
  bool explains_losses = false;

  /// Why a call waits: lease_held, paused or an outage. May repeat a cause. To
  /// learn of the holder, the call makes one extra attempt.
  std::function<void(const std::string& work_id, ec cause,
                     const std::string& detail)>
    on_wait{};

  /// Gets the report of each run, and returns the pause before the call's next
  /// run, which has a `timeout` of its own. If it returns nothing, or the call
  /// was stopped, the call is answered with its last result. Replaces the
  /// `idle` and `backoff` of a LEADER.
  std::function<std::optional<duration>(const std::string& work_id,
                                        const run_report&, bool is_stopped)>
    repeat{};

  /// Whether a run waits for the real result of its release, as that of a pool
  /// does. `cleanup` then applies only after a stop.
  bool waits_for_release = false;

  /// Told when a run discards an unfinished checkpoint. By default that goes to
  /// standard error.
  std::function<void(const std::string& text)> on_old_state{};

  /// The interval at which a call without a `poll` polls behind a holder that
  /// stays. Zero or less means 2 s.
  duration slowest_poll{0};

  /// Whether a call with `due_us`, `every` or `once` runs even after a success.
  bool runs_again = false;

  /// Reads the history before each run, also after a success. No number of runs
  /// then pushes the schedule of a pool's unit out of its history.
  bool keeps_schedule = false;

  /// Whether a `due_us` at midnight in UTC stands for that date. For a unit of
  /// a pool, the call then runs for that day's due time, or fails with
  /// invalid_argument if that time is not known.
  bool reads_dates = false;
};

/// The options of a RUNNER.
struct runner_options {
  lease_actor lease;

  worker_factory work;

  /// How long the answer waits for the final checkpoint and the release, with
  /// which the LEASE then goes on. Zero or less means 5 s.
  duration cleanup = std::chrono::seconds{5};

  /// How long work may take to stop when it is asked to. After a loss it is
  /// cut to what is left of the window.
  duration grace = std::chrono::seconds{10};

  /// Null means the system's random source.
  random_source_ptr random;

  /// Whether pauses and handovers apply. That costs one read of the store
  /// before each run, and one a second.
  bool obeys_wishes = true;

  run_policy policy{};
  /// A run that lasts longer is stopped, and fails with work_failed and
  /// deadline_exceeded. Zero or less means no limit.
  duration time_limit{0};
  /// What a run does with the checkpoint of a success, or of another due time.
  /// With true it starts without one, and a success clears the state. With
  /// false it continues. If unset, such a run fails with invalid_argument.
  std::optional<bool> afresh{};
  /// A run that stores no checkpoint for so long is stopped, and fails with
  /// work_failed. Zero or less means no limit.
  duration progress_within{0};
  /// The unit is late if no success follows a run within this time. Zero or
  /// less means twice the call's `at_most_every`, or never without that.
  duration late_after{0};
  /// A run that would be refused for its checkpoint clears it instead.
  bool discard = false;
};

/// The first problem, in this order: worker_lease_required,
/// worker_work_fn_required; or no error. Both match config_invalid.
caf::error check(const runner_options& options);

/// Spawns a RUNNER; nothing runs before run_work. See `check` for the errors.
spawned<runner_actor> spawn_runner(caf::actor_system& sys,
                                   runner_options options);

} // namespace leasehold

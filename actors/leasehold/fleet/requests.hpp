// SPDX-License-Identifier: Apache-2.0
//
// Requests to a fleet, and their replies. They are the arguments of the
// blocking calls in control.hpp, and most also serve as messages to a
// fleet_actor.
#pragma once

#include "leasehold/fleet/view.hpp"
#include "leasehold/run_note.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace leasehold::fleet {

/// Keeps all pools, runners and leaders from starting work whose ID begins with
/// `prefix`. Replaces an earlier pause of the same prefix.
struct pause_request {
  /// Empty = all work.
  std::string prefix{};

  /// Who asks, and why. At most 512 bytes each.
  std::string by{};
  std::string reason{};

  /// How long the pause lasts; zero = until the work is resumed.
  duration period{0};

  /// Also stop running work, and wait up to `timeout` for that.
  bool stop = false;
  duration timeout = std::chrono::seconds{30};
  /// First wait up to this long for running work to end by itself.
  duration finish{0};
  /// `prefix` is a whole work ID.
  bool is_exact = false;
};

/// A lease that is held in spite of a pause.
struct running_unit {
  std::string work_id{};
  std::string holder_id{};

  /// Whether the holder is a member of the fleet. If not, it is a single run,
  /// or a plain lease or lock. Of these, only a single run obeys pauses.
  bool is_member = false;
};

struct pause_report {
  wish written{};

  /// How many runs ended while the call waited.
  std::uint32_t stopped = 0;

  std::vector<running_unit> running{};
};

/// Withdraws the pause of exactly this prefix. If `holder_id` is set, it
/// instead ends the drain that has kept new work away from that holder.
struct resume_request {
  std::string prefix{};
  std::string holder_id{};
};

struct resume_report {
  /// The pauses or drains that were withdrawn; empty if none matched.
  std::vector<wish> withdrawn{};

  /// Pauses that still apply to some work with this prefix.
  std::vector<wish> remaining{};
};

/// Stops running work so that other holders continue it.
struct handover_request {
  /// The units to hand over: either these work IDs, or all units of the holder
  /// `from`.
  std::vector<std::string> work_ids{};
  std::string from{};

  /// The preferred successor, which gets a head start of 5 s. May be empty.
  std::string to{};

  /// Who asks, and why. At most 512 bytes each.
  std::string by{};
  std::string reason{};

  /// How long the holders may take to release their leases.
  duration timeout = std::chrono::seconds{60};

  /// How long `from` stays drained, unless it is restarted or resumed earlier.
  /// Zero = no time limit.
  duration drain = std::chrono::hours{1};
  /// First wait up to this long for the runs to end by themselves. Meanwhile
  /// `from` starts nothing. With zero, the call waits without a limit for those
  /// scheduled runs of `from` that have no checkpoint, and moves the others.
  duration finish{0};
};

enum class handover_result : std::uint8_t {
  /// Another holder has the unit.
  moved,
  /// Nobody held the unit.
  not_held,
  /// The holder `to` had the unit already.
  in_place,
  /// The run ended by itself, so there was nothing to continue.
  ended,
  /// The lease was released, but no other holder took it. The old holder may
  /// take it again.
  no_successor,
  /// The holder renews its lease and has not released it: the work is slow to
  /// stop, or the holder does not obey handover requests.
  ignored,
  /// The holder has neither released nor renewed its lease, and may be dead.
  silent,
  /// The lease lapsed without a release.
  lapsed,
};

std::string to_string(handover_result x);

bool from_string(std::string_view name, handover_result& x);

bool from_integer(std::uint8_t raw, handover_result& x);

struct handed_unit {
  std::string work_id{};
  handover_result result = handover_result::not_held;
  std::string from{};

  /// The successor, if there is one. It may not be the one that was asked for.
  std::string to{};

  /// The time from the request to the successor's grant.
  duration took{0};
};

struct handover_report {
  /// In byte order of their work IDs.
  std::vector<handed_unit> units{};
};

/// Has a member run a unit now, whatever its schedule, backoff or quarantine.
/// If the unit is running already, that run answers the request. "TYPE:ID", or
/// the prefix "TYPE:", has the failing alarms of those entities tried now.
struct trigger_request {
  std::string work_id{};
  /// Who asks, and why. At most 512 bytes each.
  std::string by{};
  std::string reason{};
  /// Also wait for the end of the run, however long that takes.
  bool wait = false;
  /// How long a member may take to start the unit. With several units, the time
  /// counts only while none of them runs.
  duration timeout = std::chrono::seconds{30};
  /// In place of `work_id`: these units, and all with this prefix unless it is
  /// empty. The report then has only `units`.
  std::vector<std::string> work_ids{};
  std::string prefix{};
  /// The past time that the run is for, such as "2027-03-01T02:00:00Z". With a
  /// schedule it must be a due time, and a date means the due time of that day.
  /// The schedule stays as it is.
  std::string due{};
  /// With `due`: discard the unfinished checkpoint of another time.
  bool discards = false;
  /// With `due`: run that time even if it has succeeded, or if its checkpoint
  /// was discarded.
  bool again = false;
};

/// The result for one unit of a trigger for several. `code` and `detail` are
/// the error that a request for this unit alone would have returned. Without an
/// error, the other fields are as in trigger_report.
struct triggered_unit {
  std::string work_id{};
  ec code = ec::none;
  std::string detail{};
  std::string holder_id{};
  std::int64_t number = 0;
  bool was_running = false;
  run_ending ending = run_ending::running;
  run_note note{};

  friend bool operator==(const triggered_unit&, const triggered_unit&)
    = default;
};

struct trigger_report {
  std::string holder_id{};
  std::int64_t number = 0;
  /// The run had begun before the request.
  bool was_running = false;
  run_ending ending = run_ending::running;
  run_note note{};
  /// In byte order of their work IDs.
  std::vector<triggered_unit> units{};
};

/// Clears the failures of a unit that is not running, which ends a backoff or a
/// quarantine. It also forgets future due times that were recorded as done
/// while a clock was ahead, rebuilds a damaged list of due times from the
/// history, and ends the warning of a discarded checkpoint.
struct reset_request {
  std::string work_id{};
  /// Who asks, and why. At most 512 bytes each.
  std::string by{};
  std::string reason{};
  /// In place of `work_id`: these units, and all with this prefix unless it is
  /// empty. The report then has only `units`.
  std::vector<std::string> work_ids{};
  std::string prefix{};
  /// Also ends the retirement of a unit, which keeps its checkpoint.
  bool retired = false;
};

/// The result for one unit of a reset for several, in the manner of
/// triggered_unit.
struct reset_unit {
  std::string work_id{};
  ec code = ec::none;
  std::string detail{};
  bool is_changed = false;
  std::uint32_t failures = 0;

  friend bool operator==(const reset_unit&, const reset_unit&) = default;
};

struct reset_report {
  /// False if there was nothing to clear.
  bool is_changed = false;
  /// The number of failures in a row before the reset.
  std::uint32_t failures = 0;
  /// In byte order of their work IDs.
  std::vector<reset_unit> units{};
};

/// Stops the current run of a unit or its retries. The scheduled time that they
/// were for is dropped, and no failure is counted. The unit must have a
/// schedule, be run with `every`, or run only when triggered.
struct cancel_request {
  std::string work_id{};
  /// Who asks, and why. At most 512 bytes each.
  std::string by{};
  std::string reason{};
  /// How long the holder may take to release its lease.
  duration timeout = std::chrono::seconds{60};
};

struct cancel_report {
  /// False if no run was under way or to be retried, or if it ended by itself.
  bool is_changed = false;
  /// The due time that was given up; 0 if the run had none.
  std::int64_t due_us = 0;
  /// The holder whose run was stopped; empty if there was none.
  std::string holder_id{};
};

/// Replaces the checkpoint of a unit whose lease was released. That counts as
/// no run, and changes nothing else but the token.
struct correction_request {
  std::string work_id{};
  /// The fencing token that the unit's record must have.
  std::int64_t number = 0;
  /// The new checkpoint. An empty string clears the checkpoint.
  std::string state{};
  /// Who asks, and why. At most 512 bytes each.
  std::string by{};
  std::string reason{};
};

struct correction_report {
  /// The new fencing token of the unit's record.
  std::int64_t number = 0;
  /// The due time of the unfinished run that the checkpoint is for; else 0.
  std::int64_t due_us = 0;
  /// No run will receive this checkpoint, because the unit runs with `afresh`
  /// and its last run has succeeded.
  bool is_spent = false;
};

/// Records that units were taken off their pool's list. It is for removals that
/// the pool's members have not recorded themselves. The commands that show the
/// fleet then expect no more runs of these units, until a member lists them
/// again.
struct removal_request {
  /// The units to declare removed: these work IDs and, if `prefix` or `pool` is
  /// set, all units that match both. That match leaves out units that a member
  /// lists.
  std::vector<std::string> work_ids{};
  std::string prefix{};
  std::string pool{};
  /// Who asks, and why. At most 512 bytes each.
  std::string by{};
  std::string reason{};
};

/// The result for one unit of a removal_request. `code` is lease_held while the
/// unit runs, and invalid_argument if it has no record or a member lists it.
struct removed_unit {
  std::string work_id{};
  ec code = ec::none;
  std::string detail{};
  /// Whether this call has recorded the removal. False also if the unit was
  /// removed or retired before.
  bool is_changed = false;
};

/// Asks for the fleet's members and the operators' requests that are in force.
struct get_view {};

/// Asks who holds a lease.
struct find_holder {
  std::string work_id{};
};

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
//
// Blocking calls that read and direct a fleet through one store session. They
// need no actor system. All may fail with invalid_argument and store errors.
#pragma once

#include "leasehold/blocking.hpp"
#include "leasehold/fleet/requests.hpp"
#include "leasehold/run_history.hpp"

#include <functional>
#include <stop_token>
#include <string_view>
#include <vector>

namespace leasehold::fleet {

/// A function that waits for about the given time between two polls. It returns
/// false to end the call with `cancelled`.
using waiter = std::function<bool(duration)>;

/// Waits in real time, until `stop` is triggered.
waiter wait_unless(std::stop_token stop = {});

blocking::result<view> read_view(backend::store& store);

blocking::result<holder_info> read_holder(backend::store& store,
                                          std::string_view work_id);

/// The last runs of a unit, newest first; none if it has no record.
blocking::result<std::vector<run_record>>
read_history(backend::store& store, std::string_view work_id);

/// Pauses work. No run is missed: a run that obeys pauses either sees the pause
/// and does not start, or was found running and is counted in the report. If
/// the wait for running work is cancelled, the pause stays.
blocking::result<pause_report> pause(backend::store& store,
                                     const pause_request& request,
                                     const waiter& wait = wait_unless());

blocking::result<resume_report> resume(backend::store& store,
                                       const resume_request& request,
                                       const waiter& wait = wait_unless());

/// Withdraws the pause of `work_id` that was made with pause_request::is_exact.
/// A pause of the same text as a prefix stays.
blocking::result<resume_report>
resume_exactly(backend::store& store, const std::string& work_id,
               const waiter& wait = wait_unless());

/// Moves running units to other holders. Returns when every unit has a result,
/// at most about 10 s after the timeout. The stored handover request ends with
/// the call, or within 10 s if this process dies. A drain, which keeps new work
/// away from `request.from`, stays in force. The call fails before it stops
/// anything if `request.from` is unknown, or if `request.to` runs no pool
/// although all present holders do.
blocking::result<handover_report> hand_over(backend::store& store,
                                            const handover_request& request,
                                            const waiter& wait = wait_unless());

/// Has a member run a unit now, and follows that run across handovers. Fails
/// with `paused`; with invalid_argument if the unit is unknown or retired; and
/// with deadline_exceeded and not_delivered if no member starts the unit in
/// time, after which the request is withdrawn. With `due`, it fails with
/// not_due if the run for that time has succeeded, and with invalid_argument if
/// its checkpoint was discarded, both unless `again` is set. It fails with
/// lease_held if a run for another time outlasts the timeout. With `wait`, it
/// waits out an outage that is shorter than the timeout or than the ttl of the
/// run.
blocking::result<trigger_report> trigger(backend::store& store,
                                         const trigger_request& request,
                                         const waiter& wait = wait_unless());

/// Clears the failures of a unit. Fails with lease_held while the unit runs.
blocking::result<reset_report> reset(backend::store& store,
                                     const reset_request& request,
                                     const waiter& wait = wait_unless());

/// Stops a unit's run, and drops the scheduled time that it was for, so that it
/// is not retried. Fails with lease_held if the run does not stop in time. If
/// the call fails or its process dies, a run that it has stopped resumes within
/// 10 s.
blocking::result<cancel_report> cancel_run(backend::store& store,
                                           const cancel_request& request,
                                           const waiter& wait = wait_unless());

/// Replaces a unit's checkpoint. Fails with `fenced` unless the record has the
/// token of the request and is released.
blocking::result<correction_report>
correct_checkpoint(backend::store& store, const correction_request& request);

/// Records that units were removed from their pool's list of units. Returns the
/// units in byte order of their work IDs.
blocking::result<std::vector<removed_unit>>
declare_removed(backend::store& store, const removal_request& request,
                const waiter& wait = wait_unless());

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
//
// What the C interface needs of a lease. Not installed; includes no CAF.
#pragma once

#include "leasehold/blocking/open_call.hpp"

#include <stop_token>

namespace leasehold::blocking {

/// A lease that the caller holds between `begin` and `finish`: an `open_run` or
/// an `open_lock`. Thread-safe.
class open_job {
public:
  open_job() = default;
  open_job(const open_job&) = delete;
  open_job& operator=(const open_job&) = delete;

  /// Withdraws the request for the lease. If the lease was granted and `finish`
  /// was not called, it is released as unused.
  virtual ~open_job() = default;

  /// Triggered once `begin` would not block. Callbacks on this token and the
  /// next three may run on a thread of the client. So they must return quickly,
  /// not throw, and not call the client or this job.
  virtual std::stop_token decided() const noexcept = 0;

  /// Triggered when the work is asked to stop, or when `ended` is triggered.
  virtual std::stop_token stopping() const noexcept = 0;

  /// Triggered when the lease is lost, even if the work was asked to stop
  /// before. `finish` triggers it too.
  virtual std::stop_token ended() const noexcept = 0;

  /// Triggered at the run's time limit, or when `ended` is triggered.
  virtual std::stop_token overdue() const noexcept = 0;

  /// Whether the run has reached its time limit. It then ends with work_failed.
  virtual bool is_overdue() const noexcept = 0;

  /// Waits for the grant. Every call has the same result.
  virtual result<void> begin() = 0;

  /// @pre `begin` has succeeded.
  virtual const leasehold::token& token() const noexcept = 0;
  virtual const prior& found() const noexcept = 0;
  virtual std::int64_t due_us() const noexcept = 0;
  virtual duration window_left() const noexcept = 0;
  virtual release_reason stop_reason() const noexcept = 0;

  /// Fails unless the work may go on at this very moment.
  virtual result<void> check() const = 0;

  /// These three calls work as in held_lease, but are retried during an outage
  /// for as long as the lease lasts. They throw if `check` fails. The job must
  /// outlive all its calls.
  virtual open_call_ptr read() = 0;
  virtual open_call_ptr renew() = 0;
  virtual open_call_ptr checkpoint(std::string state) = 0;

  /// Tells of a checkpoint that has failed before it could be passed on.
  virtual void refuse_checkpoint(ec) {
  }

  /// Ends the wait for the lease if it has not been granted. Otherwise releases
  /// it as `outcome` says, after the checkpoints that have begun. The call
  /// fails if the lease was lost, or its release is not recorded. It fails with
  /// `cancelled` if the run counts as stopped although the work has not read
  /// its `stop_reason`. Call it once.
  virtual open_call_ptr finish(work_result outcome, bool has_read_stop) = 0;
};

} // namespace leasehold::blocking

// SPDX-License-Identifier: Apache-2.0
//
// What the C interface needs of a lease. Not installed; includes no CAF.
#pragma once

#include "leasehold/blocking/open_call.hpp"
#include "leasehold/support/immovable.hpp"

#include <atomic>
#include <stop_token>

namespace leasehold::blocking {

/// The stop sources through which the actors report on a job. The actors share
/// this object, so it must not hold a handle to any actor.
struct job_signals {
  void end() {
    ended.request_stop();
    stopping.request_stop();
    overdue.request_stop();
  }

  std::stop_source stopping;
  std::stop_source ended;
  std::stop_source overdue;
  std::atomic<bool> is_overdue{false};
};

/// A lease that the caller holds between `begin` and `finish`: an `open_run` or
/// an `open_lock`. Thread-safe.
class open_job : leasehold::internal::immovable {
public:
  /// The derived class keeps `signals` alive.
  explicit open_job(const job_signals& signals) : reports_(signals) {
    // nop
  }

  /// Withdraws the request for the lease. If the lease was granted and `finish`
  /// was not called, it is released as unused.
  virtual ~open_job() = default;

  /// Triggered once `begin` would not block. Callbacks on this token and the
  /// next three may run on a thread of the client. So they must return quickly,
  /// not throw, and not call the client or this job.
  virtual std::stop_token decided() const noexcept = 0;

  /// Triggered when the work is asked to stop, or when `ended` is triggered.
  std::stop_token stopping() const noexcept {
    return reports_.stopping.get_token();
  }

  /// Triggered when the lease is lost, even if the work was asked to stop
  /// before. `finish` triggers it too.
  std::stop_token ended() const noexcept {
    return reports_.ended.get_token();
  }

  /// Triggered at the run's time limit, or when `ended` is triggered.
  std::stop_token overdue() const noexcept {
    return reports_.overdue.get_token();
  }

  /// Whether the run has reached its time limit. It then ends with work_failed.
  bool is_overdue() const noexcept {
    return reports_.is_overdue;
  }

  /// Waits for the grant. Every call has the same result.
  virtual result<void> begin() = 0;

  /// @pre `begin` has succeeded.
  virtual const leasehold::token& token() const noexcept = 0;
  virtual duration window_left() const noexcept = 0;
  virtual release_reason stop_reason() const noexcept = 0;

  const prior& found() const noexcept {
    return found_;
  }

  std::int64_t due_us() const noexcept {
    return due_us_;
  }

  /// See run_info::date.
  const std::string& date() const noexcept {
    return date_;
  }

  /// Whether a success clears the checkpoint.
  bool is_afresh() const noexcept {
    return is_afresh_;
  }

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

  /// Whether the run has ended, and its call has another run to make. See
  /// run_series.hpp.
  virtual bool has_sequel() const {
    return false;
  }

protected:
  /// A run sets these in `begin`. A lock has none of them.
  prior found_;
  std::int64_t due_us_ = 0;
  std::string date_;
  bool is_afresh_ = false;

private:
  const job_signals& reports_;
};

} // namespace leasehold::blocking

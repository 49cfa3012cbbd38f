// SPDX-License-Identifier: Apache-2.0
//
// client::run in steps, for the C interface. Not installed; includes no CAF.
#pragma once

#include "leasehold/blocking/open_call.hpp"

#include <functional>
#include <memory>
#include <stop_token>

namespace leasehold::blocking {

/// A run whose work is whatever the caller does between `begin` and `finish`.
/// With `options.wait`, the wait for the lease goes on through outages.
/// Thread-safe.
class open_run {
public:
  /// A callback that is told when the wait for the lease goes on because the
  /// work is paused or the store is unavailable.
  using wait_observer = std::function<void(const std::string& work_id, ec cause,
                                           const std::string& detail)>;

  /// Asks for the lease, and returns at once. `options.cleanup` is ignored.
  /// `options.grace`, the time that the work gets to stop, applies only once
  /// the run has exceeded `options.time_limit`. A dry run is released as
  /// unused, however it ends.
  open_run(client& leases, std::string_view work_id, const run_options& options,
           wait_observer on_wait = {}, bool is_dry_run = false);

  /// Withdraws the request for the lease. If the lease was granted and `finish`
  /// was not called, it is released as unused.
  ~open_run();

  /// Triggered once `begin` would not block. Callbacks on this token and the
  /// next three may run on a thread of the client. So they must return quickly,
  /// not throw, and not call the client or this run.
  std::stop_token decided() const noexcept;

  /// Triggered when the work is asked to stop, or when `ended` is triggered.
  std::stop_token stopping() const noexcept;

  /// Triggered when the lease is lost, even if the work was asked to stop
  /// before. `finish` triggers it too.
  std::stop_token ended() const noexcept;

  /// Triggered at the run's time limit, or when `ended` is triggered.
  std::stop_token overdue() const noexcept;

  /// Whether the run has reached its time limit. It then ends with work_failed.
  bool is_overdue() const noexcept;

  /// Waits for the grant. Every call has the same result.
  result<void> begin();

  /// @pre `begin` has succeeded.
  const leasehold::token& token() const noexcept;
  const prior& found() const noexcept;
  std::int64_t due_us() const noexcept;
  duration window_left() const noexcept;
  release_reason stop_reason() const noexcept;

  /// Fails unless the work may go on at this very moment.
  result<void> check() const;

  /// These three calls work as in held_lease, but are retried during an outage
  /// for as long as the lease lasts. They throw if `check` fails. The run must
  /// outlive all its calls.
  open_call_ptr read();
  open_call_ptr renew();
  open_call_ptr checkpoint(std::string state);

  /// Ends the wait for the lease if it has not been granted. Otherwise releases
  /// it as `outcome` says, after the checkpoints that have begun. The call
  /// fails if the lease was lost, or its release is not recorded. Call it once.
  open_call_ptr finish(work_result outcome);

private:
  struct impl;
  class token_call;
  class release_call;

  /// Returns the loss of the lease if there is one, since that explains more
  /// than the error `other` of a request. Otherwise returns `other`.
  failure loss_or(const failure& other) const;

  failure overdue_failure() const;

  std::unique_ptr<impl> impl_;
};

} // namespace leasehold::blocking

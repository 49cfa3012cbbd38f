// SPDX-License-Identifier: Apache-2.0
//
// client::run in steps, for the C interface. Not installed; includes no CAF.
#pragma once

#include "leasehold/blocking/open_job.hpp"
#include "leasehold/blocking/thread_holds.hpp"

#include <functional>
#include <memory>

namespace leasehold::blocking {

/// A run whose work is whatever the caller does between `begin` and `finish`.
/// With `options.wait`, the wait for the lease goes on through outages.
class open_run final : public open_job {
public:
  /// A callback that is told when the wait for the lease goes on because the
  /// work is paused or the store is unavailable.
  using wait_observer = std::function<void(const std::string& work_id, ec cause,
                                           const std::string& detail)>;

  /// Asks for the lease, and returns at once. `options.cleanup` is ignored.
  /// `options.grace`, the time that the work gets to stop, applies only once
  /// the run has exceeded `options.time_limit`. A dry run is released as
  /// unused, however it ends. `is_nested` is as in acquire_request.
  open_run(client& leases, std::string_view work_id, const run_options& options,
           wait_observer on_wait = {}, bool is_dry_run = false,
           bool is_nested = false);

  ~open_run() override;

  std::stop_token decided() const noexcept override;
  std::stop_token stopping() const noexcept override;
  std::stop_token ended() const noexcept override;
  std::stop_token overdue() const noexcept override;
  bool is_overdue() const noexcept override;
  result<void> begin() override;
  const leasehold::token& token() const noexcept override;
  const prior& found() const noexcept override;
  std::int64_t due_us() const noexcept override;
  duration window_left() const noexcept override;
  release_reason stop_reason() const noexcept override;
  result<void> check() const override;
  open_call_ptr read() override;
  open_call_ptr renew() override;
  open_call_ptr checkpoint(std::string state) override;
  void refuse_checkpoint(ec why) override;
  open_call_ptr finish(work_result outcome, bool has_read_stop) override;

  /// The actors of a client, for `open_lock`.
  static std::shared_ptr<host> host_of(client& leases);

  static thread_holds& holds_of(client& leases);

private:
  struct impl;
  class release_call;

  template <class Request>
  open_call_ptr send(Request request);

  failure overdue_failure() const;

  std::unique_ptr<impl> impl_;
};

} // namespace leasehold::blocking

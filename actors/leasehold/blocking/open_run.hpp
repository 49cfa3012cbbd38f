// SPDX-License-Identifier: Apache-2.0
//
// client::run in steps, for the C interface. Not installed; includes no CAF.
#pragma once

#include "leasehold/blocking/open_job.hpp"
#include "leasehold/blocking/thread_holds.hpp"
#include "leasehold/spec/run_spec.hpp"

#include <functional>
#include <memory>

namespace leasehold::blocking {

/// A run whose work is whatever the caller does between `begin` and `finish`.
/// A wait for the lease goes on through outages.
struct open_run {
  /// A callback that is told when the wait for the lease goes on because the
  /// work is paused or the store is unavailable.
  using wait_observer = std::function<void(const std::string& work_id, ec cause,
                                           const std::string& detail)>;

  /// Asks for the lease, and returns at once. `grace`, the time that the work
  /// gets to stop, applies only once the run has exceeded its time limit. A dry
  /// run is released as unused, however it ends. A failure in `spec` is that of
  /// `begin`.
  static std::unique_ptr<open_job>
  start(client& leases, std::string_view work_id,
        leasehold::internal::fallible<leasehold::internal::run_spec> spec,
        const std::stop_token& stop, duration grace, wait_observer on_wait);

  /// The actors of a client, for `open_lock`.
  static std::shared_ptr<host> host_of(client& leases);

  static thread_holds& holds_of(client& leases);
};

} // namespace leasehold::blocking

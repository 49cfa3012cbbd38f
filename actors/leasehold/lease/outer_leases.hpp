// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/outbox/record_calls.hpp"
#include "leasehold/waiting/waiters.hpp"

#include <map>

namespace leasehold::internal {

/// Finds the calls for a name that a command around this process holds, such as
/// `leasehold lock`. That command ends only after this process.
class outer_leases {
public:
  /// `go_on` gets each call, with `is_nested` set if that is the case.
  outer_leases(record_calls& calls, std::function<void(grant_call)> go_on)
    : calls_(calls), go_on_(std::move(go_on)) {
    // nop
  }

  /// Asks the store only if the environment of an ancestor names the lease. It
  /// may be one of another store, or may have ended.
  void check(grant_call x);

  void cancel(std::uint64_t ticket);

  /// Fails all calls with `cancelled`.
  void close();

private:
  /// Asks the store about each lease of an ancestor that has the call's name.
  task<> ask_store(grant_call x);

  record_calls& calls_;
  const std::function<void(grant_call)> go_on_;
  std::map<std::uint64_t, grant_call> checking_;
  std::uint64_t last_id_ = 0;
};

} // namespace leasehold::internal

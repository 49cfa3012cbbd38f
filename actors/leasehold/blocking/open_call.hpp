// SPDX-License-Identifier: Apache-2.0
//
// Calls that may keep waiting through an outage of the store. This header is
// not installed, and includes no CAF.
#pragma once

#include "leasehold/blocking.hpp"

#include <memory>
#include <optional>
#include <vector>

namespace leasehold::blocking {

class host;
class open_call;

using open_call_ptr = std::shared_ptr<open_call>;

/// A call that the LEASE is working on. The caller may wait in steps, to
/// handle its signals in between. Thread-safe.
///
/// Destroying the object stops the retries of a checkpoint, a read or a
/// renewal. A release continues without the object.
class open_call {
public:
  /// For a read, the `prior` holds what the store has for the lease. For other
  /// calls it is empty.
  using answer = result<prior>;

  static constexpr duration step = std::chrono::milliseconds{20};

  /// A wait for releases ignores SIGINT and SIGTERM for this long at its start.
  /// The signal that began the shutdown may arrive twice, and its duplicate
  /// must not end the wait.
  static constexpr duration signal_echo = std::chrono::milliseconds{500};

  /// Returns a call that waits for the releases that have begun. If the waiting
  /// thread handles SIGINT or SIGTERM, the call gives the releases up and
  /// fails. `owner` must outlive the call.
  static open_call_ptr for_releases(host& owner);
  static open_call_ptr for_releases(client& owner);

  /// Ends the client as its destructor would, and returns
  /// `for_releases(owner)`.
  static open_call_ptr for_close(client& owner);

  /// Waits for all calls, whose time limits run concurrently. If one call
  /// fails, it gives up the others and returns false.
  static bool wait_for_all(const std::vector<open_call_ptr>& calls);

  virtual ~open_call() = default;

  virtual std::optional<answer> wait_for(duration limit) = 0;

  /// Triggered once `wait_for` would return the answer.
  virtual std::stop_token answered() const = 0;

  /// Stops the retries. The call then ends as soon as the attempt in flight is
  /// answered.
  virtual void give_up() = 0;

  answer wait();
};

} // namespace leasehold::blocking

// SPDX-License-Identifier: Apache-2.0
//
// Calls that may wait out an outage. Not installed; includes no CAF.
#pragma once

#include "leasehold/blocking.hpp"

#include <memory>
#include <optional>
#include <vector>

namespace leasehold::blocking {

class host;
class open_call;

using open_call_ptr = std::shared_ptr<open_call>;

/// A call that the LEASE is working on. The caller waits in short steps, and
/// can handle its signals in between. Thread-safe.
///
/// Destroying the object gives up a checkpoint, a read or a renewal. Releases
/// go on.
class open_call {
public:
  /// The `prior` is empty unless the call is a read.
  using answer = result<prior>;

  static constexpr duration step = std::chrono::milliseconds{20};

  /// Signals are ignored for this long at the start of a wait, because one may
  /// be a duplicate of the signal that has caused the wait.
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

  /// Stops the retries. The call then ends as soon as the attempt in flight is
  /// answered.
  virtual void give_up() = 0;

  answer wait();
};

} // namespace leasehold::blocking

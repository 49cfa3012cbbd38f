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

/// A call that the LEASE is working on. Its caller waits in steps, and can see
/// to its signals in between. Thread-safe.
///
/// Destroying it gives up a checkpoint, a read or a renewal. Releases go on.
class open_call {
public:
  /// Only that of a read has a content.
  using answer = result<prior>;

  static constexpr duration step = std::chrono::milliseconds{20};

  /// A signal this early in a wait may be a copy of the one that caused it.
  static constexpr duration signal_echo = std::chrono::milliseconds{500};

  /// Waits for the releases that have begun. If the waiting thread handles INT
  /// or TERM, it gives them up and fails. `owner` must outlive the call.
  static open_call_ptr for_releases(host& owner);
  static open_call_ptr for_releases(client& owner);

  /// Ends the client as its destructor would, and then is `for_releases`.
  static open_call_ptr for_close(client& owner);

  /// Their limits do not add up. If one fails, it gives up the others and
  /// returns false.
  static bool wait_for_all(const std::vector<open_call_ptr>& calls);

  virtual ~open_call() = default;

  virtual std::optional<answer> wait_for(duration limit) = 0;

  /// Nothing is sent again. The answer follows that of the attempt in flight.
  virtual void give_up() = 0;

  answer wait();
};

} // namespace leasehold::blocking

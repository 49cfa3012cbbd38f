// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"
#include "leasehold/support/immovable.hpp"

#include <atomic>

namespace leasehold::internal {

/// A place in the semaphore that limits how many runs go on at once. The place
/// is itself a lease, which the POOL normally releases. If the POOL ends first,
/// the destructor does so when the SLOT drops the place.
class semaphore_place : immovable {
public:
  semaphore_place(lease_actor lease, grant won)
    : held(std::move(won)), lease_(std::move(lease)) {
    // nop
  }

  ~semaphore_place() {
    if (lapses)
      post_anon(lease_, stop_request{held.tok});
    else if (!is_released_)
      post_anon(lease_, take_release());
  }

  /// Returns the request that releases the place. The caller must send it.
  release_request take_release() {
    is_released_ = true;
    return {held.tok, exit_mode::finished, release_reason::unused};
  }

  /// Work has started under this place.
  bool is_used = false;
  const grant held;
  /// The work may still be running, so the place must lapse and not be
  /// released. A SLOT that has left its POOL may write it at any time.
  std::atomic<bool> lapses{false};

private:
  lease_actor lease_;
  bool is_released_ = false;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

namespace leasehold::internal {

/// A place in the semaphore of a pool. It is released when neither the POOL nor
/// a SLOT needs it, however they end.
class place {
public:
  place(lease_actor lease, grant won)
    : held(std::move(won)), lease_(std::move(lease)) {
    // nop
  }

  place(const place&) = delete;
  place& operator=(const place&) = delete;

  ~place() {
    if (lapses)
      post_anon(lease_, stop_request{held.tok});
    else
      post_anon(lease_, release_request{held.tok, exit_mode::finished,
                                        release_reason::unused});
  }

  const grant held;
  /// Its work may still be running.
  bool lapses = false;

private:
  lease_actor lease_;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/immovable.hpp"

#include <pthread.h>

namespace leasehold::internal {

/// Keeps forks out of a short section that takes a process-wide lock, in CAF or
/// OpenSSL for example. A child that was forked meanwhile would find the lock
/// taken for ever. Scopes may nest, and must not wait for the network.
class no_fork : immovable {
public:
  no_fork() noexcept {
    ::pthread_rwlock_rdlock(&gate_);
  }

  ~no_fork() {
    ::pthread_rwlock_unlock(&gate_);
  }

  /// Makes forks wait for all `no_fork` scopes. Only processes whose children
  /// go on without an exec need this.
  static void enforce() noexcept {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    ::pthread_once(&once, [] {
      ::pthread_atfork([] { ::pthread_rwlock_wrlock(&gate_); },
                       [] { ::pthread_rwlock_unlock(&gate_); },
                       [] { ::pthread_rwlock_init(&gate_, nullptr); });
    });
  }

private:
  static inline pthread_rwlock_t gate_ = PTHREAD_RWLOCK_INITIALIZER;
};

} // namespace leasehold::internal

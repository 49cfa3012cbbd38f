// SPDX-License-Identifier: Apache-2.0
//
// Starts threads that block all signals, so that the program decides which of
// its own threads receives them.
#pragma once

#include "leasehold/support/immovable.hpp"

#include <csignal>
#include <thread>
#include <utility>

namespace leasehold::internal {

/// Blocks all signals while it lives. A thread that is created meanwhile
/// inherits that mask.
class blocked_signals : immovable {
public:
  blocked_signals() noexcept {
    sigset_t all;
    ::sigfillset(&all);
    ::pthread_sigmask(SIG_SETMASK, &all, &saved_);
  }

  ~blocked_signals() {
    ::pthread_sigmask(SIG_SETMASK, &saved_, nullptr);
  }

private:
  sigset_t saved_{};
};

/// Starts a thread that blocks all signals from its first instruction.
template <class... Arguments>
std::thread start_thread(Arguments&&... arguments) {
  blocked_signals scope;
  return std::thread{std::forward<Arguments>(arguments)...};
}

} // namespace leasehold::internal

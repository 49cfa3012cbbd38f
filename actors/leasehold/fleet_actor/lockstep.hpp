// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/threads.hpp"

#include <functional>
#include <semaphore>

namespace leasehold::fleet {

/// Runs a function on a thread that takes turns with its owner. The two never
/// run at once, so the order of their steps is the same each time.
class lockstep {
public:
  /// `body` begins at the first `resume`, and must not throw.
  explicit lockstep(std::function<void()> body)
    : thread_(internal::start_thread([this, run = std::move(body)] {
        turn_of_body_.acquire();
        run();
        is_over_ = true;
        turn_of_owner_.release();
      })) {
    // nop
  }

  /// Resumes the body until it has returned.
  ~lockstep() {
    while (!is_over_)
      resume();
    thread_.join();
  }

  /// For the owner: waits until the body yields or returns.
  void resume() {
    turn_of_body_.release();
    turn_of_owner_.acquire();
  }

  /// For the body: waits for the next `resume`.
  void yield() {
    turn_of_owner_.release();
    turn_of_body_.acquire();
  }

private:
  std::binary_semaphore turn_of_body_{0};
  std::binary_semaphore turn_of_owner_{0};
  bool is_over_ = false;
  std::thread thread_;
};

} // namespace leasehold::fleet

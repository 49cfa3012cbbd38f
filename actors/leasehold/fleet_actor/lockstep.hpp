// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/threads.hpp"

#include <condition_variable>
#include <functional>
#include <mutex>

namespace leasehold::fleet {

/// Runs a function on a thread that takes turns with its owner. The two never
/// run at once, so the order of their steps is the same each time.
class lockstep {
public:
  /// `body` begins at the first `resume`, and must not throw.
  explicit lockstep(std::function<void()> body)
    : thread_(internal::start_thread([this, run = std::move(body)] {
        await(turn::body);
        run();
        pass(turn::over);
      })) {
    // nop
  }

  /// Resumes the body until it has returned.
  ~lockstep() {
    while (turn_ != turn::over)
      resume();
    thread_.join();
  }

  /// For the owner: waits until the body yields or returns.
  void resume() {
    pass(turn::body);
    await(turn::owner);
  }

  /// For the body: waits for the next `resume`.
  void yield() {
    pass(turn::owner);
    await(turn::body);
  }

private:
  enum class turn : std::uint8_t { owner, body, over };

  void pass(turn next) {
    std::lock_guard guard{mtx_};
    turn_ = next;
    changed_.notify_one();
  }

  void await(turn own) {
    std::unique_lock guard{mtx_};
    changed_.wait(guard, [&] { return turn_ == own || turn_ == turn::over; });
  }

  std::mutex mtx_;
  std::condition_variable changed_;
  turn turn_ = turn::owner;
  std::thread thread_;
};

} // namespace leasehold::fleet

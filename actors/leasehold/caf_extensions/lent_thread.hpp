// SPDX-License-Identifier: Apache-2.0
//
// Runs actors on a thread that would otherwise just wait for them: waking
// another thread takes far longer than most handlers (ADR 45). This header
// includes no CAF.
#pragma once

#include "leasehold/support/immovable.hpp"
#include "leasehold/support/threads.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace caf {

class actor_system;
class resumable;

} // namespace caf

namespace leasehold::internal {

class placement;

/// Which lent thread may run an actor. No handler that it gets there may run
/// code of the user, which could need a mutex that the thread holds.
enum class lending : std::uint8_t {
  never,
  /// That of an actor which knows that its message is harmless.
  for_one_message,
  /// That of a blocking call.
  for_calls,
  /// The same, but after all other actors, since it may wait for the store.
  for_store_calls,
};

/// Collects the idle actors that this thread wakes, and runs them at the end of
/// its scope. Actors that are not done after a short while go on at their usual
/// place. The thread must not wait for an answer within the scope.
class lent_thread : immovable {
public:
  /// A store that is slower than this gains next to nothing.
  static constexpr std::chrono::nanoseconds longest_wait
    = std::chrono::milliseconds{5};

  /// For a blocking call. It waits for the store for at most `limit`, and runs
  /// no actor if that is zero.
  explicit lent_thread(std::chrono::nanoseconds limit = longest_wait) noexcept;

  /// For the one message that an actor is about to send.
  static lent_thread for_one_message() noexcept;

  ~lent_thread();

  /// The innermost scope of this thread, or null.
  static lent_thread* current() noexcept;

  /// Takes over an actor that was woken, with one reference to it, unless it
  /// returns false. A null `home` stands for CAF's scheduler.
  bool take(caf::actor_system& sys, caf::resumable* job, lending kind,
            const std::shared_ptr<placement>& home);

  /// Makes the actor that is running go home after its present message.
  void send_home() noexcept {
    is_sent_home_ = true;
  }

  /// How long a store call may wait.
  std::chrono::nanoseconds limit() const noexcept {
    return limit_;
  }

private:
  struct woken {
    caf::resumable* job;
    std::shared_ptr<placement> home;
  };

  lent_thread(lending kind, int messages,
              std::chrono::nanoseconds limit) noexcept;

  void run(const woken& x);

  void go_home(const woken& x);

  /// A signal handler that is slow, or calls `exit`, must not stop an actor. So
  /// it runs after the scope.
  std::optional<blocked_signals> signals_;
  const lending kind_;
  int messages_left_;
  const std::chrono::nanoseconds limit_;
  lent_thread* const outer_;
  /// The system of the first actor; those of others are not taken.
  caf::actor_system* sys_ = nullptr;
  std::vector<woken> queue_;
  woken store_{};
  bool has_taken_store_ = false;
  bool is_sent_home_ = false;
};

} // namespace leasehold::internal

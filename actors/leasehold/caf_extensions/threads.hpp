// SPDX-License-Identifier: Apache-2.0
//
// Using actors from threads that CAF does not own.
#pragma once

#include "leasehold/compat/version.hpp"

#include <deque>
#include <utility>

namespace leasehold::internal {

class placement;

/// Makes the calling thread drop its reference to the actor system that it used
/// last. CAF 0.17 keeps one for each thread, and the destructor of the system
/// would wait for it until that thread ends.
void forget_system();

/// Runs actors on the sending thread, which would otherwise just wait: waking
/// another thread takes far longer than most handlers. Must outlive its system.
#if LEASEHOLD_CAF_017
class caller_runs : public caf::execution_unit {
public:
  static constexpr bool is_supported = true;

  using caf::execution_unit::execution_unit;

  void exec_later(caf::resumable* job) override;

  /// Whether `unit` is a caller_runs that is collecting jobs (actors that are
  /// ready to run) on this thread.
  static bool takes_jobs(const caf::execution_unit* unit) {
    return turn_ != nullptr && turn_->unit_ == unit;
  }

  /// Adds a job to those that this thread's current `turn` (see below) will
  /// run. If the turn ends before the job is done, `home` runs the rest, or
  /// CAF's scheduler if `home` is null.
  static void add(caf::resumable* job, placement* home = nullptr);

  /// A scope that collects the actors which `self` wakes, so that `run` can
  /// execute them on this thread.
  class turn {
  public:
    turn(caller_runs& unit, caf::scoped_actor& self);

    /// Begins a turn for a detached actor `self`, which waits for no reply.
    turn(caller_runs& unit, caf::local_actor* self);

    turn(const turn&) = delete;
    turn& operator=(const turn&) = delete;

    ~turn();

    /// Runs the collected actors until they are idle, or until `self` has a
    /// reply and `more` further messages are handled. Actors that still have
    /// messages then go to other threads. Call it after sending a request, and
    /// before waiting for the reply.
    void run(int more = 0);

  private:
    friend class caller_runs;

    void leave();

    caller_runs* unit_;
    caf::local_actor* self_;
    /// Null for a detached actor.
    caf::blocking_actor* waiter_ = nullptr;
    caf::execution_unit* context_;
    turn* outer_;
    std::deque<std::pair<caf::resumable*, placement*>> jobs_;
  };

private:
  static inline thread_local turn* turn_ = nullptr;
};
#else
// On CAF 1.x this class does nothing and CAF's threads run all actors, because
// the scheduler interface differs between 1.x versions.
class caller_runs {
public:
  static constexpr bool is_supported = false;

  explicit caller_runs(caf::actor_system*) {
    // nop
  }

  static bool takes_jobs(const caf::scheduler*) {
    return false;
  }

  static void add(caf::resumable*, placement* = nullptr) {
    // nop
  }

  struct turn {
    turn(caller_runs&, caf::scoped_actor&) {
      // nop
    }

    turn(caller_runs&, caf::local_actor*) {
      // nop
    }

    void run(int = 0) {
      // nop
    }
  };
};
#endif

} // namespace leasehold::internal

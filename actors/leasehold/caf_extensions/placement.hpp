// SPDX-License-Identifier: Apache-2.0
//
// Runs actors outside CAF's scheduler, so that they go on while its threads are
// busy. In tests with a virtual clock, they are scheduled like all others.
#pragma once

#include "leasehold/caf_extensions/threads.hpp"

#include <memory>
#include <utility>

namespace leasehold::internal {

using detail::executor;

/// Whether the clock of `sys` is that of a test.
bool has_virtual_time(caf::actor_system& sys);

/// Decides on which thread one actor runs, in place of CAF's scheduler.
class placement {
public:
  virtual ~placement();

  /// Runs the actor `job`, and takes over one reference to it. `sender` is the
  /// context of the actor that has woken it, or null.
  virtual void run(caf::resumable* job, executor* sender) = 0;

  /// Called when the actor has ended.
  virtual void close();
};

using placement_ptr = std::shared_ptr<placement>;

using make_placement = placement_ptr (*)(caf::actor_system&);

/// Runs an actor on a thread that ends with it. The thread of a detached actor
/// would last, and make the system wait, until the last handle is gone.
placement_ptr own_thread(caf::actor_system& sys);

/// As `own_thread`, for an actor that answers many callers in a row. The actors
/// that it wakes are scheduled together: when its mailbox is empty, or after at
/// most 64 messages, 64 woken actors or 10 ms.
placement_ptr own_thread_with_grouped_wakes(caf::actor_system& sys);

/// Runs an actor on the thread that sends it a message. Use it only for actors
/// that never wait, call no observer and set no timer.
placement_ptr senders_thread(caf::actor_system& sys);

/// While this object exists, the first `own_thread` actor that the current
/// thread wakes handles that one message at once, on the current thread. Use it
/// only for messages that run no code of the user.
class lent_thread {
public:
  lent_thread() noexcept;
  ~lent_thread();

  lent_thread(const lent_thread&) = delete;
  lent_thread& operator=(const lent_thread&) = delete;
};

/// Stands in for CAF's scheduler, and gets each job that CAF would schedule.
class job_receiver : public executor {
public:
#if LEASEHOLD_CAF_017
  using executor::executor;

  void exec_later(caf::resumable* what) override {
    receive(what);
  }
#else
  explicit job_receiver(caf::actor_system*) {
    // nop
  }

  void schedule(caf::resumable* what) override {
    receive(what);
  }

  void delay(caf::resumable* what) override {
    receive(what);
  }

  void start() override {
    // nop
  }

  void stop() override {
    // nop
  }
#endif

  /// Takes over one reference to `what`.
  virtual void receive(caf::resumable* what) = 0;
};

/// Keeps the job that CAF schedules during one call.
class job_catcher final : public job_receiver {
public:
  using job_receiver::job_receiver;

  void receive(caf::resumable* what) override {
    job = what;
  }

  caf::resumable* job = nullptr;
};

/// Tells a test's simulated scheduler whether this actor would run on CAF's
/// scheduler in production. Only then may the test delay it.
struct placement_tag {
  bool needs_scheduler = true;
};

template <class Impl>
class placed final : public Impl, public placement_tag {
public:
  template <class... Ts>
  placed(caf::actor_config& cfg, placement_tag tag, placement_ptr where,
         Ts&&... xs)
    : Impl(cfg, std::forward<Ts>(xs)...), placement_tag(tag),
      where_(std::move(where)) {
    if (where_)
      this->attach_functor([own = where_] { own->close(); });
  }

  using Impl::enqueue;

#if LEASEHOLD_CAF_017
  void enqueue(caf::mailbox_element_ptr what, executor* from) override {
    redirect(from, [&](executor* to) { Impl::enqueue(std::move(what), to); });
  }
#else
  bool enqueue(caf::mailbox_element_ptr what, executor* from) override {
    auto result = false;
    redirect(
      from, [&](executor* to) { result = Impl::enqueue(std::move(what), to); });
    return result;
  }
#endif

  void launch(executor* from, bool lazy, bool hide) override {
    redirect(from, [&](executor* to) { Impl::launch(to, lazy, hide); });
  }

private:
  template <class F>
  void redirect(executor* from, F schedule) {
    if (!where_)
      return schedule(from);
    job_catcher caught{&this->home_system()};
    schedule(&caught);
    if (caught.job != nullptr)
      where_->run(caught.job, from);
  }

  placement_ptr where_;
};

/// Spawns an actor on the placement that `make_where` returns, or on CAF's
/// scheduler if `make_where` is null.
template <class Impl, class... Ts>
auto spawn_placed(caf::actor_system& sys, make_placement make_where,
                  Ts&&... xs) {
  auto where = make_where != nullptr && !has_virtual_time(sys) ? make_where(sys)
                                                               : nullptr;
  return sys.spawn<placed<Impl>>(placement_tag{make_where == nullptr},
                                 std::move(where), std::forward<Ts>(xs)...);
}

} // namespace leasehold::internal

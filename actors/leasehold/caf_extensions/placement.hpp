// SPDX-License-Identifier: Apache-2.0
//
// Runs actors outside CAF's scheduler, so that they go on while its threads are
// busy. In tests with a virtual clock, they are scheduled like all others.
#pragma once

#include "leasehold/caf_extensions/job_group.hpp"
#include "leasehold/caf_extensions/lent_thread.hpp"
#include "leasehold/compat/version.hpp"

#include <memory>
#include <utility>

namespace leasehold::internal {

using detail::executor;

/// Whether the clock of `sys` is that of a test.
bool has_virtual_time(caf::actor_system& sys);

/// An execution context that hands each actor which a job wakes to CAF's
/// scheduler.
executor* scheduler_of(caf::actor_system& sys);

/// Decides on which thread one actor runs, in place of CAF's scheduler.
class placement {
public:
  virtual ~placement() = default;

  /// Runs the actor `job`, and takes over one reference to it.
  virtual void run(caf::resumable* job) = 0;

  /// Called when the actor has ended.
  virtual void close() {
    // nop
  }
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
         lending kind, Ts&&... xs)
    : Impl(cfg, std::forward<Ts>(xs)...), placement_tag(tag),
      where_(std::move(where)), kind_(kind) {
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
    auto* lent = kind_ != lending::never ? lent_thread::current() : nullptr;
    if (!where_ && lent == nullptr)
      return schedule(from);
    auto& sys = this->home_system();
    job_catcher caught{&sys};
    schedule(&caught);
    if (caught.job == nullptr
        || (lent != nullptr && lent->take(sys, caught.job, kind_, where_)))
      return;
    where_ ? where_->run(caught.job) : schedule_job(sys, caught.job);
  }

  placement_ptr where_;
  const lending kind_;
};

/// Spawns an actor on the placement that `make_where` returns, or on CAF's
/// scheduler if `make_where` is null. It runs on a lent thread as `kind` says.
template <class Impl, class... Ts>
auto spawn_lendable(caf::actor_system& sys, make_placement make_where,
                    lending kind, Ts&&... xs) {
  auto is_real = !has_virtual_time(sys);
  return sys.spawn<placed<Impl>>(
    placement_tag{make_where == nullptr},
    make_where != nullptr && is_real ? make_where(sys) : nullptr,
    is_real ? kind : lending::never, std::forward<Ts>(xs)...);
}

template <class Impl, class... Ts>
auto spawn_placed(caf::actor_system& sys, make_placement make_where,
                  Ts&&... xs) {
  return spawn_lendable<Impl>(sys, make_where, lending::never,
                              std::forward<Ts>(xs)...);
}

} // namespace leasehold::internal

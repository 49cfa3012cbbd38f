// SPDX-License-Identifier: Apache-2.0
//
// What makes workers that are actors short to write. The least that one needs:
//
//   worker_from([](caf::event_based_actor* self, assignment job) {
//     post(self, step{}).send(caf::actor{self});
//     return caf::behavior{[self, job](step) { /* ... finish(...) */ }};
//   })
//
// A worker may also be a class whose constructor calls `end_with`:
//
//   worker_of<importer>("/var/spool/in")
//
// Nothing of such a worker begins after its window: see worker_of. work.hpp
// says what a worker owes to its slot.
#pragma once

#include "leasehold/caf_extensions/function_actor.hpp"
#include "leasehold/caf_extensions/gate.hpp"
#include "leasehold/work.hpp"

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>

namespace leasehold {

namespace internal {

/// A timeout for a checkpoint_request of your own. Only reached when
/// something is broken: a LEASE answers within its own store timeout, or ends.
inline constexpr auto checkpoint_answer_limit = std::chrono::minutes{2};

} // namespace internal

namespace detail {

/// The receiver of a checkpoint of `state`. It is the LEASE, unless an entity's
/// new alarm must be stored first.
lease_actor checkpoint_receiver(const assignment& job,
                                const std::optional<std::string>& state);

} // namespace detail

/// Stores progress from an actor worker and extends the lease; both or neither.
/// Absent or empty state clears what is stored. Returns CAF's response handle:
///
///   checkpoint(self, job, "line 40").then([=](const confirmation&) { ... });
///
/// The answer comes when it is stored, also after an outage that the lease
/// outlasts. Errors as checkpoint_request; without a handler for them an error
/// ends the worker, with itself as the reason. A worker that ends with its HOLD
/// (end_with) is ended before it could hear that it was fenced. Drop neither
/// the handle nor `job` before the answer.
template <class Self>
auto checkpoint(Self* self, const assignment& job,
                std::optional<std::string> state) {
  auto receiver = detail::checkpoint_receiver(job, state);
  return post(self, checkpoint_request{job.tok, std::move(state),
                                       internal::make_repeats()})
    .request(receiver, caf::infinite);
}

namespace detail {

/// Null if `job` has no window or no HOLD.
std::shared_ptr<gate> gate_for(const assignment& job);

void log_missing_gate(const std::type_info& type, const assignment& job);

/// Names each event-based class once that cannot have a gate.
template <class Impl>
void warn_without_gate([[maybe_unused]] const assignment& job) {
  if constexpr (std::is_base_of_v<caf::scheduled_actor, Impl>) {
    static std::atomic_flag is_named;
    if (!is_named.test_and_set())
      log_missing_gate(typeid(Impl), job);
  }
}

/// A LEASE that fails each request with `why`.
lease_actor failing_lease(caf::actor_system& sys, caf::error why);

/// Spawns the most common worker of worker_from, which is compiled only once.
caf::actor spawn_function(
  caf::actor_system& sys, assignment job,
  std::function<caf::behavior(caf::event_based_actor*, assignment)> fn);

} // namespace detail

namespace internal {

/// Spawns a worker of class `Impl` from (job, xs...), as worker_of describes.
template <class Impl, caf::spawn_options Options = caf::no_spawn_options,
          class... Ts>
caf::actor spawn_worker(caf::actor_system& sys, assignment job, Ts&&... xs) {
  if constexpr (detail::gateable<Impl, assignment, Ts...>) {
    if (auto gate = detail::gate_for(job))
      return caf::actor_cast<caf::actor>(
        sys.spawn<detail::gated<Impl>, Options>(std::move(gate), std::move(job),
                                                std::forward<Ts>(xs)...));
  } else {
    detail::warn_without_gate<Impl>(job);
  }
  return caf::actor_cast<caf::actor>(
    sys.spawn<Impl, Options>(std::move(job), std::forward<Ts>(xs)...));
}

} // namespace internal

/// Makes one actor of class `Impl` per run, from (assignment, args...). `Impl`
/// may be typed or untyped; each run gets copies of `args`. Add caf::detached
/// as the second template argument if its handlers block.
///
/// The worker looks at the window before it starts and before each handler,
/// continuation and timeout. After a loss, none of these begins: requests to
/// it fail, it gets the down message of its HOLD if it monitors that, and it
/// quits with the reason of the loss. The end of its grace period does the
/// same, with the reason `cancelled`.
///
/// A `final` class or a blocking actor has no place for that look. It is
/// spawned as it is, and has to end with its HOLD by itself. Such a class
/// is named once on standard error, unless it is a blocking actor.
template <class Impl, caf::spawn_options Options = caf::no_spawn_options,
          class... Args>
worker_factory worker_of(Args... args) {
  constexpr bool fits = requires(caf::actor_config & cfg, const Args&... xs) {
    ::new Impl(cfg, assignment{}, xs...);
  };
  static_assert(fits, "a worker's class needs a public constructor that takes "
                      "(caf::actor_config&, assignment, your arguments...); a "
                      "state needs one from (self, assignment, ...)");
  if constexpr (!fits)
    return nullptr;
  else
    return [args...](caf::actor_system& sys, assignment job) {
      return internal::spawn_worker<Impl, Options>(sys, std::move(job),
                                                   args...);
    };
}

namespace detail {

/// Calls `fn`, and returns its behavior, if any, without a type.
template <class F, class... Ts>
caf::behavior behavior_from(F& fn, Ts&&... xs) {
  using got = std::decay_t<std::invoke_result_t<F&, Ts...>>;
  // A behavior claims to be made from anything, and then fails at length.
  using is_result = std::disjunction<std::is_same<got, work_result>,
                                     std::is_same<got, caf::error>,
                                     std::is_same<got, std::string>>;
  constexpr bool may_be_handler = std::is_class_v<got> && !is_result::value;
  if constexpr (requires(got * x) { x->unbox(); }) {
    auto result = fn(std::forward<Ts>(xs)...);
    return std::move(result.unbox());
  } else if constexpr (may_be_handler) {
    return fn(std::forward<Ts>(xs)...);
  } else {
    static_assert(std::is_void_v<got>,
                  "the function of worker_from returns a behavior or nothing; "
                  "report a result with finish(self, job, result)");
    fn(std::forward<Ts>(xs)...);
    return {};
  }
}

template <class Self, caf::spawn_options Options, class F, class... Args>
worker_factory function_worker(F fn, Args... args) {
  auto body = [fn, args...](Self* self, assignment job) mutable {
    if constexpr (std::is_invocable_v<F&, Self*, assignment, Args...>)
      return behavior_from(fn, self, std::move(job), std::move(args)...);
    else
      return behavior_from(fn, std::move(job), std::move(args)...);
  };
  return [body](caf::actor_system& sys, assignment job) {
    constexpr bool is_plain = std::is_same_v<Self, caf::event_based_actor>;
    if constexpr (is_plain && Options == caf::no_spawn_options)
      return spawn_function(sys, std::move(job), body);
    else if constexpr (std::is_base_of_v<caf::blocking_actor, Self>)
      return sys.spawn<Options>(
        [run = body, job](Self* self) mutable { run(self, std::move(job)); });
    else
      return internal::spawn_worker<function_actor<Self, assignment>, Options>(
        sys, std::move(job), body);
  };
}

} // namespace detail

/// Makes one actor per run from what `spawn` takes, with the assignment before
/// `args`: a function of (self, assignment job, args...) that returns a
/// behavior or nothing, or on CAF 1.x a caf::actor_from_state. `self` may be
/// stateful or typed, or left out. Each run gets copies of `fn` and `args`.
///
///   worker_from(count, 100)
///   worker_from<caf::detached>(import_file, "/var/spool/in")
///
/// Without a behavior, the actor lives as long as it waits for an answer. It
/// ends with the lease by itself, unless it is a caf::blocking_actor. An
/// exception that leaves `fn` ends the run as work_threw.
template <caf::spawn_options Options, class F, class... Args>
worker_factory worker_from(F fn, Args... args) {
  using plain = caf::event_based_actor;
  using with_state = typename detail::state_actor_for<F>::type;
  if constexpr (!std::is_copy_constructible_v<std::tuple<F, Args...>>) {
    static_assert(sizeof(F) == 0,
                  "worker_from copies its function and arguments for each run; "
                  "put what cannot be copied into a std::shared_ptr");
  } else if constexpr (!std::is_void_v<with_state>) {
    return worker_of<with_state, Options>(std::move(args)...);
  } else if constexpr (std::is_invocable_v<F&, plain*, assignment, Args...>) {
    return detail::function_worker<plain, Options>(std::move(fn),
                                                   std::move(args)...);
  } else {
    using self = typename detail::self_for<F>::type;
    if constexpr (std::disjunction_v<
                    std::is_invocable<F&, self*, assignment, Args...>,
                    std::is_invocable<F&, assignment, Args...>>)
      return detail::function_worker<self, Options>(std::move(fn),
                                                    std::move(args)...);
    else
      static_assert(sizeof(F) == 0,
                    "worker_from needs a function that takes (self, const "
                    "assignment& job, your arguments...), where self points to "
                    "an actor");
  }
  return nullptr;
}

/// The same without spawn options.
template <class F, class... Args>
worker_factory worker_from(F fn, Args... args) {
  return worker_from<caf::no_spawn_options, F, Args...>(std::forward<F>(fn),
                                                        std::move(args)...);
}

/// Makes a worker that calls `step` with the numbers from 0 to `total` - 1, and
/// then ends with `end`. It stores a checkpoint after each step, begins at the
/// last one, and begins no step after a stop or a loss.
///
///   worker_from_steps(50, [](const assignment& job, std::size_t n) { ... })
///
/// `step` may block, and the runs of several units call it at once. If it
/// throws, the run fails, and the next one repeats that step. A checkpoint for
/// another total fails the run for good, since its numbers mean other work.
worker_factory
worker_from_steps(std::size_t total,
                  std::function<void(const assignment&, std::size_t)> step,
                  work_result end = completed());

} // namespace leasehold

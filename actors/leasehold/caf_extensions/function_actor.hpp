// SPDX-License-Identifier: Apache-2.0
//
// Actor classes that behave like CAF's function-based actors. They exist
// because `gated` (see gate.hpp), which checks the lease before each message,
// needs a class to derive from.
#pragma once

#include "leasehold/compat/messaging.hpp"

#include <functional>
#include <type_traits>
#include <utility>

namespace leasehold::detail {

/// The class of `self` for a function. Generic lambdas, and whatever else has
/// no single signature, get a plain actor.
template <class F, class = void>
struct self_for {
  using type = caf::event_based_actor;
};

template <class F>
struct self_for<F, std::void_t<decltype(std::function{std::declval<F>()})>> {
  using type
    = caf::infer_impl_from_fun_t<decltype(std::function{std::declval<F>()})>;
};

/// An actor of the class `Self` whose behavior comes from a function. It ends
/// with `job.hold`, the actor that lives as long as the lease is held.
template <class Self, class Job>
class function_actor : public Self {
public:
  using body = std::function<caf::behavior(Self*, Job)>;

  function_actor(caf::actor_config& cfg, Job job, body fn) : Self(cfg) {
    end_with(this, job.hold);
    this->initial_behavior_fac_ = decltype(this->initial_behavior_fac_)(
      [this, own = std::move(job), run = std::move(fn)](
        caf::local_actor*) mutable { return run(this, std::move(own)); });
    // Free the function even if the actor never starts. `on_exit` cannot do
    // that, because it is final in a stateful actor.
    this->attach_functor([this] { this->initial_behavior_fac_ = nullptr; });
  }
};

/// An actor whose behavior comes from a function and its arguments, under the
/// same rules as in CAF's `spawn`. Unlike function_actor, it takes no job.
template <class Self>
class plain_function_actor : public Self {
public:
  using body = decltype(caf::actor_config::init_fun);

  template <class F, class... Ts>
  static body bind(F fn, Ts&&... xs) {
    static_assert(caf::detail::spawnable<F, Self, Ts...>(),
                  "spawn cannot call this function with these arguments; a "
                  "child gets the assignment only if you pass it on");
    return caf::detail::init_fun_factory<Self, F>{}(std::move(fn),
                                                    std::forward<Ts>(xs)...);
  }

  plain_function_actor(caf::actor_config& cfg, body fn) : Self(cfg) {
    this->initial_behavior_fac_ = std::move(fn);
    // Free the function and its arguments even if the actor never starts.
    this->caf::abstract_actor::attach_functor(
      [this] { this->initial_behavior_fac_ = nullptr; });
  }
};

/// If `F` is a caf::actor_from_state, `type` is an actor class that has this
/// state and ends with `job.hold`. Otherwise `type` is void.
template <class F>
struct state_actor_for {
  using type = void;
};

#if !LEASEHOLD_CAF_017
template <class State>
struct state_actor_for<caf::actor_from_state_t<State>> {
  using base
    = caf::stateful_actor<State,
                          typename caf::actor_from_state_t<State>::base_type>;

  template <class... Ts>
  static constexpr bool takes
    = std::disjunction_v<std::is_constructible<State, Ts...>,
                         std::is_constructible<State, base*, Ts...>>;

  struct type : base {
    template <class Job, class... Ts,
              class = std::enable_if_t<takes<Job, Ts...>>>
    type(caf::actor_config& cfg, const Job& job, Ts... xs)
      : base(cfg, Job{job}, std::move(xs)...) {
      end_with(this, job.hold);
    }
  };
};
#endif

} // namespace leasehold::detail

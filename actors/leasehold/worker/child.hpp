// SPDX-License-Identifier: Apache-2.0
//
// Actors that a worker spawns, and that share its fate:
//
//   auto parser = spawn_worker_child<caf::linked>(self, job, parse, "in.csv");
//   auto writer = spawn_worker_child<row_writer>(self, job, table);
#pragma once

#include "leasehold/worker.hpp"

namespace leasehold {

namespace detail {

/// Calls `spawn`, and adds the new actor to the run of `job` as a child. If
/// `is_gated` is true, `spawn` gets a gate, which keeps the child from handling
/// messages once the lease is lost. Otherwise it gets null.
/// @throws std::invalid_argument if `job` is empty.
caf::actor
add_worker_child(const assignment& job, bool is_gated,
                 const std::function<caf::actor(std::shared_ptr<gate>)>& spawn);

} // namespace detail

/// Spawns a child of a worker, as `self->spawn<Impl, Options>(xs...)` does.
/// `self` is the worker or one of its children.
///
/// The child begins no handler once the lease may be lost or the grace period
/// has ended, and it ends with the worker. After a success, it has the grace
/// period for its messages and requests, and work that is then left fails the
/// run. The release of the lease waits for the child. If you pass
/// `job` on to the child, it may store checkpoints, spawn children and `finish`
/// the run.
///
/// If `Impl` is `final` or a blocking actor, leasehold cannot hold back its
/// handlers, and only sends it an exit message: see worker_of. The release
/// waits for such a child too.
template <class Impl, caf::spawn_options Options = caf::no_spawn_options,
          class Self, class... Ts>
caf::infer_handle_from_class_t<Impl>
spawn_worker_child(Self self, const assignment& job, Ts&&... xs) {
  constexpr bool is_gated = detail::gateable<Impl, Ts...>;
  auto spawn = [&]([[maybe_unused]] std::shared_ptr<detail::gate> gate) {
    if constexpr (is_gated) {
      return caf::actor_cast<caf::actor>(
        self->template spawn<detail::gated<Impl>, Options>(
          std::move(gate), std::forward<Ts>(xs)...));
    } else {
      detail::warn_without_gate<Impl>(job);
      return caf::actor_cast<caf::actor>(
        self->template spawn<Impl, Options>(std::forward<Ts>(xs)...));
    }
  };
  return caf::actor_cast<caf::infer_handle_from_class_t<Impl>>(
    detail::add_worker_child(job, is_gated, spawn));
}

/// Spawns a child from a function, or on CAF 1.x from a caf::actor_from_state.
template <caf::spawn_options Options = caf::no_spawn_options, class Self,
          class F, class... Ts>
auto spawn_worker_child(Self self, const assignment& job, [[maybe_unused]] F fn,
                        Ts&&... xs) {
  using with_state = detail::state_actor_for<F>;
  if constexpr (!std::is_void_v<typename with_state::type>) {
    return caf::actor_cast<typename F::handle_type>(
      spawn_worker_child<typename with_state::base, Options>(
        self, job, std::forward<Ts>(xs)...));
  } else {
    using impl = detail::plain_function_actor<caf::infer_impl_from_fun_t<F>>;
    return caf::actor_cast<caf::infer_handle_from_fun_t<F>>(
      spawn_worker_child<impl, Options>(
        self, job, impl::bind(std::move(fn), std::forward<Ts>(xs)...)));
  }
}

} // namespace leasehold

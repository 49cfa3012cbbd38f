// SPDX-License-Identifier: Apache-2.0
//
// Runs the calls that may wait for the end of an outage, either in one blocking
// call or in short steps.
#pragma once

#include "leasehold/blocking/open_call.hpp"

#include "handles.hpp"

#include <functional>

namespace leasehold::c {

using blocking::open_call;

/// How long one step of this thread may wait; see leasehold_set_step.
inline thread_local duration own_step = open_call::step;

struct call_state {
  static constexpr std::uintptr_t tag = 5;
  static constexpr auto name = "the call";
  static constexpr auto if_gone = " has ended; begin a new one";

  /// Waits up to `limit`. Returns whether the call has succeeded, and throws if
  /// it has failed.
  bool step(duration limit) const;

  /// The job or client, which must outlive `call`.
  std::shared_ptr<void> subject;
  blocking::open_call_ptr call;
  /// Sees the result of each step, and may change it.
  std::function<void(std::optional<open_call::answer>&)> after_step{};
};

using calls = handles<leasehold_call, call_state>;

/// Implements a blocking C function: starts a call with `begin`, and waits
/// until it is complete.
template <class F, class... Ts>
int run_blocking(F begin, Ts... xs) {
  return guarded([&] {
    for (auto x = begin(xs...); !x.step(open_call::step);)
      ;
  });
}

/// Implements a leasehold_begin_* function: starts a call with `begin`, and
/// waits for one step. If the call is not complete by then, `*call` gets a
/// handle for it.
template <class F, class... Ts>
int in_steps(leasehold_call** call, F begin, Ts... xs) {
  return guarded([&] {
    auto& handle = output("call", call);
    if (auto x = begin(xs...); !x.step(own_step))
      handle = calls::add(std::make_shared<call_state>(std::move(x)));
  });
}

} // namespace leasehold::c

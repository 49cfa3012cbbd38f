// SPDX-License-Identifier: Apache-2.0
//
// The calls that may wait out an outage, at one go or in steps.
#pragma once

#include "leasehold/blocking/open_call.hpp"

#include "handles.hpp"

#include <functional>

namespace leasehold::c {

using blocking::open_call;

/// See leasehold_set_step.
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

/// The body of a C function that waits for the call that `begin` returns.
template <class F, class... Ts>
int at_one_go(F begin, Ts... xs) {
  return guarded([&] {
    for (auto x = begin(xs...); !x.step(open_call::step);)
      ;
  });
}

/// The body of one that takes only the first step.
template <class F, class... Ts>
int in_steps(leasehold_call** call, F begin, Ts... xs) {
  return guarded([&] {
    auto& handle = output("call", call);
    if (auto x = begin(xs...); !x.step(own_step))
      handle = calls::add(std::make_shared<call_state>(std::move(x)));
  });
}

} // namespace leasehold::c

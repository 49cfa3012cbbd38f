// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/immovable.hpp"
#include "leasehold/work.hpp"

#include <functional>
#include <thread>

namespace leasehold::internal {

/// While this object lives, the signals TERM, INT and QUIT call a function on a
/// separate thread, instead of ending the process. Signals that the program
/// handles or ignores are left alone. Any number of these objects may live at
/// once.
class stop_signals : immovable {
public:
  /// Once `on_signal` returns false, this object stops catching the signals.
  explicit stop_signals(std::function<bool()> on_signal);

  ~stop_signals();

private:
  std::jthread thread_;
};

/// A function for stop_signals. The first signal calls `stop` with
/// stop_mode::stop, and another one at least a second later with `now`.
std::function<bool()> stop_in_steps(caf::actor_system& sys,
                                    std::function<void(stop_mode)> stop);

/// Wraps `work`, so that `stop` triggers the stop token of each run directly.
/// The slots may get no turn to do that, since workers that wait for their
/// tokens may occupy all threads of the scheduler. The runs that a stop lets go
/// on are spared: `finish` is as in slot_timing.
worker_factory stopped_by(std::stop_token stop, worker_factory work,
                          std::optional<duration> finish = {});

} // namespace leasehold::internal

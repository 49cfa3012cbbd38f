// SPDX-License-Identifier: Apache-2.0
#include "leasehold/child_worker/worker_state.hpp"

#include <algorithm>

namespace leasehold::app {

std::optional<worker_step> next(worker_state state, worker_event event) {
  using phase = worker_phase;
  using effect = worker_effect;
  using enum worker_event;
  auto go = [&state](phase to, effect action = effect::none) {
    return worker_step{{to, state.interrupt}, action};
  };
  auto now = state.phase;
  auto is_stop = event == stop_requested || event == kill_requested;
  if (now == phase::done)
    return std::nullopt;
  if (event == lease_ended) {
    state.interrupt = worker_interrupt::lease_end;
    return state.has_child() ? go(now, effect::enforce_window)
                             : go(phase::done, effect::finish);
  }
  if (is_stop)
    state.interrupt = std::max(state.interrupt, worker_interrupt::stop);
  // In `awaiting_renewal`, a stop request starts an extra check for a renewal,
  // while another is already scheduled. The second result may then arrive in a
  // later phase, and is ignored.
  if ((event == renewed || event == not_renewed)
      && (now == phase::saving || now == phase::giving_up))
    return go(now);
  auto is_interrupted = state.interrupt != worker_interrupt::none;
  switch (now) {
    case phase::running:
      if (event == start_failed)
        return go(phase::done, effect::finish);
      if (event == exited)
        return go(phase::checking, effect::check);
      if (event == cut_off)
        return go(phase::checking_cut_off, effect::check_as_lost);
      break;
    case phase::checking:
      if (event == checked)
        return go(phase::done, effect::finish);
      break;
    case phase::checking_cut_off:
      if (event == checked)
        return state.interrupt == worker_interrupt::lease_end
                 ? go(phase::done, effect::finish)
                 : go(phase::awaiting_renewal, effect::poll_window);
      break;
    case phase::awaiting_renewal:
      if (is_stop)
        return go(now, effect::poll_window);
      if (event == renewed)
        return go(phase::saving, effect::save);
      if (event == not_renewed)
        return is_interrupted ? go(phase::done, effect::finish)
                              : go(now, effect::poll_window_later);
      break;
    case phase::saving:
      if (event == saved)
        return go(phase::giving_up, effect::give_up);
      break;
    case phase::giving_up:
    case phase::done:
      break;
  }
  if (!is_stop)
    return std::nullopt;
  // A stop request acts on the child. If that has already ended, the request
  // takes effect only after the pending step.
  return go(now, !state.has_child()        ? effect::none
                 : event == stop_requested ? effect::stop_child
                                           : effect::kill_child);
}

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/slot/unit_state.hpp"

#include "leasehold/messages.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/support/enum_names.hpp"

#include <algorithm>
#include <array>

namespace leasehold::internal {

namespace {

/// The transitions, with one operator for each event. They change the state
/// `x`.
struct unit_rules {
  using enum unit_phase;
  using effect = unit_effect;

  unit_state x;

  // -- events while the unit waits for a permit -------------------------------

  effect operator()(unit_events::queue what) {
    if (!x.is_waiting())
      return effect::illegal;
    if (x.stop)
      return effect::none;
    x.urgent = what.urgent;
    return to(ready);
  }

  effect operator()(unit_events::block) {
    return x.is_waiting() ? to(blocked) : effect::illegal;
  }

  effect operator()(unit_events::park) {
    return x.is_wanted() ? to(parked) : effect::illegal;
  }

  effect operator()(unit_events::withdraw what) {
    note_stop(what.how);
    return x.is_wanted() ? to(resting) : effect::none;
  }

  effect operator()(unit_events::follow what) {
    // A SLOT can report `stopped` in any phase but a final one. Any other
    // report requires an active phase, from `acquiring` to `returning`.
    if (!x.is_active() && (what.phase != stopped || x.has_ended()))
      return effect::illegal;
    if (what.phase <= checking)
      x.veto = ec::none;
    x.force = what.is_stuck ? escalation::stuck : escalation::none;
    return to(what.phase);
  }

  effect operator()(unit_events::permit what) {
    // Only the POOL tells the waiting phases apart. For the SLOT, a waiting
    // unit is always `resting`.
    if ((x.phase != ready && x.phase != resting) || x.stop)
      return effect::illegal;
    x.waits = what.waits;
    return to(acquiring, effect::acquire);
  }

  // -- events between the permit and the start of the work --------------------

  effect operator()(unit_events::recall what) {
    if (x.phase != acquiring)
      return effect::none;
    x.veto = what.why;
    return effect::cancel_acquire;
  }

  effect operator()(unit_events::granted) {
    if (x.phase != acquiring)
      return effect::illegal;
    x.veto = ec::none;
    return x.stop ? to(returning, effect::return_grant)
                  : to(checking, effect::check_wishes);
  }

  effect operator()(unit_events::refused what) {
    if (x.phase != acquiring && x.phase != returning)
      return effect::illegal;
    if (what.why == ec::retire && !x.once)
      return leave(retired, effect::announce_retired);
    if (x.stop || x.once)
      return leave(stopped);
    if (x.is_recalled() && what.why == ec::cancelled)
      return leave(resting, effect::retry_if_free);
    switch (what.why) {
      case ec::paused:
      case ec::handover:
        return leave(resting, effect::retry);
      case ec::not_due:
        return leave(resting, effect::wait_until_due);
      case ec::lease_held:
        return leave(resting, effect::wait_while_held);
      default:
        return leave(resting, effect::back_off);
    }
  }

  effect operator()(unit_events::start) {
    return x.phase == checking ? to(running, effect::start_worker)
                               : effect::none;
  }

  effect operator()(unit_events::give_back what) {
    if (x.phase != checking)
      return effect::none;
    x.veto = what.why;
    return to(returning, effect::return_grant);
  }

  // -- events from the start of the work to the end of the release ------------

  effect operator()(unit_events::interrupt what) {
    if (x.phase != running || x.veto != ec::none)
      return effect::none;
    x.veto = what.why;
    return effect::interrupt_worker;
  }

  effect operator()(unit_events::lost) {
    return x.phase == running ? effect::shorten_grace : effect::illegal;
  }

  effect operator()(unit_events::overdue) {
    return x.phase == running ? effect::stop_overdue_worker : effect::none;
  }

  effect operator()(unit_events::grace_over what) {
    if (x.phase != running)
      return effect::illegal;
    if (x.force == escalation::none) {
      x.force = escalation::asked_again;
      return effect::ask_worker_again;
    }
    if (x.force == escalation::asked_again) {
      x.force = escalation::killed;
      return effect::kill_worker;
    }
    // Even the kill has not ended the worker, as with a function that does not
    // return. Work that still runs keeps its lease, so that nobody begins it a
    // second time.
    x.force = escalation::stuck;
    if (!what.gives_up)
      return effect::await_worker;
    // A unit that was asked to stop ends without its worker. Any other unit
    // stays `running`, so that no second run starts here meanwhile.
    return x.stop ? leave(stopped, effect::abandon_worker)
                  : effect::abandon_worker;
  }

  effect operator()(unit_events::worker_down) {
    return x.phase == running ? to(releasing, effect::release)
                              : effect::illegal;
  }

  effect operator()(unit_events::released what) {
    if (x.phase != releasing)
      return effect::illegal;
    if (x.once)
      return leave(stopped);
    auto step
      = what.obeyed ? next_step::again : after_run(what.result, what.recorded);
    if (step == next_step::retire)
      return leave(retired, effect::announce_retired);
    if (step == next_step::die)
      return leave(dead, effect::announce_dead);
    if (x.stop)
      return leave(stopped);
    if (step == next_step::rerun)
      return leave(resting, effect::wait_until_due);
    if (step == next_step::backoff)
      return leave(resting, effect::back_off);
    // After a pause or a handover, the unit goes back to the POOL. Otherwise
    // its lease was taken over, and it acquires again with the same permit.
    return what.obeyed ? leave(resting, effect::retry)
                       : leave(acquiring, effect::acquire);
  }

  // -- events that can come in any phase --------------------------------------

  effect operator()(unit_events::stop what) {
    note_stop(what.how);
    auto is_now = what.how == stop_mode::now;
    switch (x.phase) {
      case acquiring:
        return effect::cancel_acquire_soon;
      case checking:
        return to(returning, effect::return_grant);
      case running:
        if (what.how == stop_mode::drain)
          return effect::none;
        return is_now ? effect::stop_worker_now : effect::stop_worker;
      case releasing:
      case returning:
        return is_now ? effect::hurry_release : effect::none;
      default:
        return x.is_waiting() ? to(stopped) : effect::none;
    }
  }

private:
  effect to(unit_phase phase, effect then = effect::none) {
    x.phase = phase;
    return then;
  }

  /// Like `to`, but also clears the fields that belong to the ended attempt.
  effect leave(unit_phase phase, effect then = effect::none) {
    x.veto = ec::none;
    x.force = escalation::none;
    return to(phase, then);
  }

  void note_stop(stop_mode how) {
    x.stop = std::max(x.stop.value_or(how), how);
  }
};

constexpr std::array unit_event_names{
  "queue",     "block",  "park",    "withdraw",   "follow",      "permit",
  "interrupt", "recall", "granted", "refused",    "start",       "give_back",
  "stop",      "lost",   "overdue", "grace_over", "worker_down", "released"};
static_assert(unit_event_names.size() == std::variant_size_v<unit_events::any>);

} // namespace

unit_step next(const unit_state& state, const unit_events::any& event) {
  unit_rules rules{state};
  auto effect = std::visit(rules, event);
  return {rules.x, effect};
}

unit_effect advance(unit_state& state, const unit_events::any& event,
                    const std::string& work_id) {
  auto step = next(state, event);
  if (step.effect == unit_effect::illegal)
    broken("a unit that is " + to_string(state.phase) + " gets no event "
             + unit_event_names[event.index()],
           work_id);
  state = step.state;
  return step.effect;
}

LEASEHOLD_ENUM_NAMES(unit_phase, "resting", "blocked", "parked", "ready",
                     "acquiring", "checking", "running", "releasing",
                     "returning", "retired", "dead", "stopped")

} // namespace leasehold::internal

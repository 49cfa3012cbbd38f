// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/entity_state.hpp"

#include "leasehold/support/enum_names.hpp"

namespace leasehold::internal {

namespace {

/// The transitions of an entity: one call operator for each event. Each changes
/// the state `x`, and returns the effect.
struct entity_rules {
  using enum entity_phase;
  using effect = entity_effect;
  using circumstances = entity_events::recheck;

  entity_state x;

  effect operator()(const circumstances& now) {
    if (x.is_down && !(x.has_call && now.is_promised))
      return end_run(x.is_singleton ? waiting : closing, effect::conclude);
    switch (x.phase) {
      case waiting:
        return while_waiting(now);
      case acquiring:
        return now.head == queue_head::none ? effect::cancel_acquire
                                            : effect::none;
      case granted:
        return while_granted(now);
      case idle:
        return while_idle(now);
      case busy:
        return while_busy(now);
      case stopping:
        return while_stopping(now);
      case closing:
        return now.may_release || now.is_hurried || !now.is_held
                 ? to(releasing, effect::release)
                 : effect::none;
      case releasing:
        return now.is_due ? to(waiting, effect::rest) : effect::none;
      default:
        return effect::illegal;
    }
  }

  effect operator()(entity_events::granted) {
    return x.phase == (x.is_singleton ? waiting : acquiring) ? to(granted)
                                                             : effect::illegal;
  }

  effect operator()(entity_events::refused) {
    return x.phase == acquiring ? to(waiting) : effect::illegal;
  }

  effect operator()(entity_events::answered) {
    if (!x.has_call)
      return effect::illegal;
    x.has_call = false;
    return x.phase == busy ? to(idle) : effect::none;
  }

  effect operator()(entity_events::leaving) {
    x.is_leaving = true;
    return x.has_worker() ? effect::none : effect::illegal;
  }

  effect operator()(entity_events::dismissed) {
    return x.phase == idle || (x.is_singleton && x.has_worker())
             ? stop(effect::stop_worker)
             : effect::illegal;
  }

  effect operator()(entity_events::worker_down) {
    if (!x.has_worker() || x.is_down)
      return effect::illegal;
    x.is_down = true;
    return effect::none;
  }

  effect operator()(entity_events::released) {
    return x.phase == releasing ? to(waiting, effect::rest) : effect::illegal;
  }

  // -- a recheck in each phase ------------------------------------------------

  effect while_waiting(const circumstances& now) {
    if (now.head == queue_head::none)
      return to(removed, effect::remove);
    if (!now.is_due || x.is_singleton)
      return effect::none;
    return now.has_room ? to(acquiring, effect::acquire) : effect::await_room;
  }

  effect while_granted(const circumstances& now) {
    if (x.is_singleton || (now.head == queue_head::ready && now.is_held))
      return to(idle, effect::start_worker);
    if (now.head == queue_head::none || !now.is_held)
      return to(closing, effect::return_grant);
    return for_alarm(now.head);
  }

  effect while_idle(const circumstances& now) {
    auto is_usable = !x.is_leaving && now.is_held;
    if (is_usable && now.head == queue_head::ready) {
      x.has_call = true;
      return to(busy, effect::dispatch);
    }
    if (is_usable && now.head != queue_head::none)
      return for_alarm(now.head);
    if (x.is_singleton)
      return now.must_leave ? stop(effect::stop_worker) : effect::none;
    if (is_usable && !now.must_leave && !now.is_due)
      return effect::none;
    return now.may_stop || now.head != queue_head::none
             ? stop(effect::stop_worker)
             : effect::await_stop;
  }

  effect while_busy(const circumstances& now) {
    if (!now.is_due && !now.is_hurried)
      return effect::none;
    // While store_then waits for the store, the delay is not the entity's
    // fault, so the request gets more time.
    if (now.is_promised && !now.is_hurried)
      return effect::extend;
    x.has_call = false;
    // A singleton is not stopped after a timeout, since it has other work than
    // requests.
    return x.is_singleton ? to(idle, effect::time_out) : stop(effect::time_out);
  }

  effect while_stopping(const circumstances& now) {
    if (!now.is_due || x.is_singleton)
      return effect::none;
    if (x.stops > 1)
      return end_run(waiting, effect::abandon_worker);
    ++x.stops;
    return effect::kill_worker;
  }

  // -- helpers that choose an effect or change the phase ----------------------

  static effect for_alarm(queue_head head) {
    if (head == queue_head::unchecked_alarm)
      return effect::check_alarm;
    return head == queue_head::needless_alarm ? effect::drop_alarm
                                              : effect::none;
  }

  effect to(entity_phase phase, effect result = effect::none) {
    x.phase = phase;
    return result;
  }

  effect stop(effect result) {
    x.stops = 1;
    return to(stopping, result);
  }

  effect end_run(entity_phase phase, effect result) {
    x = {phase, x.is_singleton};
    return result;
  }
};

} // namespace

std::string to_string(entity_phase x) {
  return enum_names<entity_phase_count>{"entity_phase",
                                        {"waiting", "acquiring", "granted",
                                         "idle", "busy", "stopping", "closing",
                                         "releasing", "removed"}}
    .to_string(x);
}

entity_step next(const entity_state& state, const entity_events::any& event) {
  entity_rules rules{state};
  auto effect = std::visit(rules, event);
  return {effect == entity_effect::illegal ? state : rules.x, effect};
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/entity_state.hpp"
#include "leasehold/random.hpp"

#include <boost/test/unit_test.hpp>

#include <set>
#include <vector>

namespace entity_state_test {

using namespace leasehold;
using namespace leasehold::internal;
namespace events = entity_events;

/// A model of an entity's surroundings. It sees only the effects of the state
/// machine, and checks that each of them is possible.
struct surroundings {
  entity_state state;
  bool is_acquiring = false;
  bool has_lease = false;
  bool has_worker = false;
  bool is_alive = false;
  bool has_call = false;
  bool is_releasing = false;
  std::set<entity_effect> seen{};

  entity_effect take(const events::any& event) {
    auto step = next(state, event);
    state = step.state;
    const auto* now = std::get_if<events::recheck>(&event);
    seen.insert(step.effect);
    if (!is_possible(step.effect, now != nullptr ? *now : events::recheck{}))
      BOOST_FAIL("effect " << static_cast<int>(step.effect) << " on the way to "
                           << to_string(state.phase));
    return step.effect;
  }

  bool is_possible(entity_effect effect, const events::recheck& now) {
    using enum entity_effect;
    switch (effect) {
      case illegal:
        return false;
      case remove:
        return !has_lease && !is_acquiring && !has_worker
               && now.head == queue_head::none;
      case acquire:
        return !std::exchange(is_acquiring, true) && !has_lease && now.has_room
               && !state.is_singleton;
      case cancel_acquire:
        return is_acquiring;
      case check_alarm:
      case drop_alarm:
        return has_lease && now.is_held && !has_call;
      case start_worker:
        is_alive = true;
        return !std::exchange(has_worker, true) && has_lease;
      case dispatch:
        return !std::exchange(has_call, true) && is_alive && now.is_held
               && now.head == queue_head::ready;
      case time_out:
        return std::exchange(has_call, false);
      case stop_worker:
      case kill_worker:
        return has_worker && (!has_call || state.is_singleton);
      case abandon_worker:
        has_worker = has_lease = false;
        return std::exchange(is_alive, false) && !has_call;
      case conclude:
        has_lease = !state.is_singleton;
        return std::exchange(has_worker, false) && !is_alive
               && !(std::exchange(has_call, false) && now.is_promised);
      case release:
        return !std::exchange(is_releasing, true) && has_lease && !has_worker;
      case rest:
        has_lease = false;
        return std::exchange(is_releasing, false);
      default:
        return true;
    }
  }

  /// Completes one of the operations that are under way.
  void happen(std::uint64_t choice) {
    if (std::exchange(is_acquiring, false)) {
      has_lease = choice != 0;
      take(has_lease ? events::any{events::granted{}} : events::refused{});
    } else if (is_releasing) {
      take(events::released{});
    } else if (choice == 0 && std::exchange(is_alive, false)) {
      take(events::worker_down{});
    } else if (choice == 1 && has_worker) {
      take(events::leaving{});
    } else if (choice == 2 && has_worker
               && (state.is_singleton || state.phase == entity_phase::idle)) {
      take(events::dismissed{});
    } else if (std::exchange(has_call, false)) {
      take(events::answered{});
    }
  }
};

BOOST_AUTO_TEST_SUITE(entity_state_suite)

BOOST_AUTO_TEST_CASE(no_walk_of_an_entity_takes_an_impossible_step) {
  std::set<entity_effect> seen;
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    BOOST_TEST_INFO_SCOPE("seed " << seed);
    auto dice = seeded_random(seed);
    auto one_in
      = [&](std::uint64_t sides) { return dice->next() % sides == 0; };
    surroundings x{{.is_singleton = seed % 4 == 0}};
    x.has_lease = x.state.is_singleton;
    if (x.has_lease)
      x.take(events::granted{});
    for (int i = 0; i < 100 && x.state.phase != entity_phase::removed; ++i) {
      if (one_in(3))
        x.happen(dice->next() % 8);
      x.take(events::recheck{static_cast<queue_head>(dice->next() % 5),
                             one_in(2), one_in(8), one_in(20), !one_in(10),
                             one_in(2), !one_in(4), !one_in(4), one_in(2)});
    }
    // From any state, a stop must end the entity within a few steps.
    for (int i = 0; i < 5 && x.state.phase != entity_phase::removed; ++i) {
      x.happen(0);
      x.take(
        events::recheck{.is_due = true, .must_leave = true, .may_stop = true});
    }
    BOOST_TEST_REQUIRE(to_string(x.state.phase) == "removed");
    seen.merge(x.seen);
  }
  // The walks have produced every effect except `illegal`.
  BOOST_TEST(seen.size() == static_cast<std::size_t>(entity_effect::rest));
}

BOOST_AUTO_TEST_CASE(an_impossible_event_leaves_an_entity_as_it_was) {
  for (const auto& event : std::vector<events::any>{
         events::granted{}, events::refused{}, events::answered{},
         events::leaving{}, events::dismissed{}, events::worker_down{},
         events::released{}}) {
    auto step = next(entity_state{}, event);
    BOOST_TEST(
      (step.effect == entity_effect::illegal && step.state == entity_state{}));
  }
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace entity_state_test

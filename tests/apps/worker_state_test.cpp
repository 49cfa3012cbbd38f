// SPDX-License-Identifier: Apache-2.0
#include "leasehold/child_worker/worker_state.hpp"
#include "leasehold/random.hpp"

#include <boost/test/unit_test.hpp>

#include <set>
#include <vector>

namespace worker_state_test {

using namespace leasehold::app;

using effect = worker_effect;
using event = worker_event;

/// A model of a worker's surroundings. It knows the effects so far, but not the
/// state.
struct model {
  /// The events that can end the current step, apart from interrupts.
  std::vector<event> pending{event::exited, event::cut_off};
  bool has_child = true;
  bool was_asked = false;
  bool has_lease_ended = false;
  bool is_lost = false;
  bool is_renewed = false;
  bool is_giving_up = false;
  bool is_finished = false;
  /// A stop has overtaken a delayed poll, whose result is still to come.
  bool has_stale_poll = false;
  bool has_delayed_poll = false;

  bool is_interrupted() const {
    return was_asked || has_lease_ended;
  }

  std::vector<event> possible_events() const {
    auto result = pending;
    result.push_back(event::stop_requested);
    result.push_back(event::kill_requested);
    if (!has_lease_ended)
      result.push_back(event::lease_ended);
    if (has_stale_poll && is_renewed)
      result.insert(result.end(), {event::renewed, event::not_renewed});
    return result;
  }

  void on_event(event x) {
    if (x == event::renewed || x == event::not_renewed) {
      has_delayed_poll = false;
      if (is_renewed) {
        has_stale_poll = false;
        return;
      }
    }
    if (x == event::stop_requested || x == event::kill_requested)
      was_asked = true;
    else if (x == event::lease_ended)
      has_lease_ended = true;
    else
      pending.clear();
    has_child = has_child && x != event::exited && x != event::cut_off;
    is_renewed = is_renewed || x == event::renewed;
  }

  /// Checks that the effect is safe, and notes what it can lead to.
  void on_effect(effect x) {
    auto needs_child = x == effect::stop_child || x == effect::kill_child
                       || x == effect::enforce_window;
    // While the child process lives, the only effects allowed are those that
    // stop it. In particular, the lease is not released, and no result is
    // reported.
    BOOST_TEST_REQUIRE((x == effect::none || needs_child == has_child));
    switch (x) {
      case effect::check:
      case effect::check_as_lost:
        is_lost = x == effect::check_as_lost;
        pending = {event::checked};
        break;
      case effect::poll_window:
      case effect::poll_window_later:
        BOOST_TEST_REQUIRE((is_lost && !has_lease_ended));
        BOOST_TEST_REQUIRE((x == effect::poll_window || !was_asked));
        pending = {event::renewed, event::not_renewed};
        has_stale_poll = has_stale_poll || has_delayed_poll;
        has_delayed_poll = x == effect::poll_window_later;
        break;
      case effect::save:
        BOOST_TEST_REQUIRE(is_renewed);
        pending = {event::saved};
        break;
      case effect::give_up:
        BOOST_TEST_REQUIRE((is_renewed && !is_giving_up));
        is_giving_up = true;
        break;
      case effect::finish:
        // A loss must reach the observers before the result does.
        BOOST_TEST_REQUIRE((!is_giving_up || has_lease_ended));
        is_finished = true;
        break;
      default:
        break;
    }
  }
};

BOOST_AUTO_TEST_SUITE(worker_state_suite)

BOOST_AUTO_TEST_CASE(every_walk_is_safe_and_ends) {
  std::set<worker_phase> phases;
  std::set<effect> effects;
  for (std::uint64_t seed = 1; seed <= 20'000; ++seed) {
    BOOST_TEST_INFO_SCOPE("seed " << seed);
    auto random = leasehold::seeded_random(seed);
    model world;
    worker_state state;
    for (auto steps = 0; !world.is_finished; ++steps) {
      BOOST_TEST_REQUIRE(steps < 500);
      auto events = world.possible_events();
      // Interrupts end most walks early, so they are drawn less often.
      if (!world.pending.empty() && random->next() % 2 == 0)
        events = world.pending;
      auto x = events[random->next() % events.size()];
      world.on_event(x);
      auto step = next(state, x).value();
      state = step.state;
      world.on_effect(step.effect);
      BOOST_TEST_REQUIRE(state.has_child() == world.has_child);
      BOOST_TEST_REQUIRE((state.phase == worker_phase::done)
                         == world.is_finished);
      if (world.has_child && x == event::kill_requested)
        BOOST_TEST_REQUIRE((step.effect == effect::kill_child));
      // An interrupted worker never idles.
      if (world.is_interrupted() && world.pending.empty())
        BOOST_TEST_REQUIRE((world.is_finished || world.is_giving_up));
      phases.insert(state.phase);
      effects.insert(step.effect);
    }
  }
  BOOST_TEST(phases.size() == static_cast<std::size_t>(worker_phase::done) + 1);
  BOOST_TEST(effects.size() == static_cast<std::size_t>(effect::finish) + 1);
}

BOOST_AUTO_TEST_CASE(a_failed_start_finishes_at_once) {
  BOOST_TEST((next({}, event::start_failed).value().effect == effect::finish));
}

BOOST_AUTO_TEST_CASE(illegal_steps_are_refused) {
  BOOST_TEST(!next({}, event::checked));
  BOOST_TEST(!next({worker_phase::checking}, event::exited));
  BOOST_TEST(!next({worker_phase::checking}, event::renewed));
  BOOST_TEST(!next({worker_phase::giving_up}, event::saved));
  BOOST_TEST(!next({worker_phase::done}, event::lease_ended));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace worker_state_test

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/messages.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/slot/unit_state.hpp"

#include "support/paths.hpp"

#include <boost/test/unit_test.hpp>

#include <array>
#include <deque>
#include <fstream>
#include <functional>
#include <initializer_list>
#include <random>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

namespace unit_state_test {

using namespace leasehold;
using namespace leasehold::internal;

namespace ev = unit_events;
using effect = unit_effect;
using phase = unit_phase;
using move = std::pair<phase, phase>;

/// A random walk through the state machines of a POOL and a SLOT, each with its
/// own mailbox. The walk also plays the lease, the worker and the timer, which
/// complete in random order what the machines' effects have started.
class walk {
public:
  walk(unsigned seed, std::set<move>& moves, std::set<effect>& effects)
    : dice_(seed), moves_(moves), effects_(effects) {
    slot_.once = seed % 5 == 0;
    if (slot_.once)
      step_slot(ev::permit{});
  }

  /// Takes random steps, then stops the unit and lets all that is left happen.
  void run(int steps) {
    while (steps-- > 0 && !slot_.has_ended())
      take_any(true);
    to_slot_.emplace_back(ev::stop{stop_mode::stop});
    for (int i = 0; i < 1000 && (!slot_.has_ended() || !to_pool_.empty()); ++i)
      take_any(false);
    check(slot_.has_ended(), "a unit that is stopped ends");
    check(slot_.once || pool_.phase == slot_.phase, "the POOL learns the end");
    check(!acquiring_ && !releasing_, "no call is left behind");
    check(!granted_ || abandoned_, "each grant is released or abandoned");
  }

private:
  static void check(bool is_true, const char* what) {
    // BOOST_TEST is avoided, because counting millions of passed assertions is
    // slow.
    if (!is_true)
      BOOST_FAIL(what);
  }

  template <class T>
  T one_of(std::initializer_list<T> choices) {
    return choices.begin()[dice_() % choices.size()];
  }

  bool coin() {
    return one_of({false, true});
  }

  void take_any(bool with_requests) {
    std::vector<std::function<void()>> can;
    if (!to_pool_.empty())
      can.emplace_back([this] { step_pool(pop(to_pool_)); });
    if (!slot_.has_ended())
      add_slot_steps(can);
    if (with_requests)
      can.emplace_back([this] { request(); });
    if (!can.empty())
      can[dice_() % can.size()]();
  }

  void add_slot_steps(std::vector<std::function<void()>>& can) {
    if (!to_slot_.empty())
      can.emplace_back([this] { step_slot(pop(to_slot_)); });
    if (acquiring_)
      can.emplace_back([this] { answer_acquire(); });
    if (working_)
      can.emplace_back([this] { hear_of_worker(); });
    if (releasing_)
      can.emplace_back([this] { answer_release(); });
  }

  /// Sends the SLOT a random request, as the POOL or a user would. The choice
  /// depends on the POOL's state, which may lag behind the SLOT's.
  void request() {
    auto how = one_of({stop_mode::drain, stop_mode::stop, stop_mode::now});
    if (dice_() % 40 == 0) {
      if (coin())
        step_pool(ev::withdraw{how});
      to_slot_.emplace_back(ev::stop{how});
    } else if (slot_.once || pool_.phase == phase::acquiring) {
      to_slot_.push_back(
        one_of<ev::any>({ev::recall{ec::paused}, ev::interrupt{ec::paused}}));
    } else if (pool_.phase == phase::running) {
      if (step_pool(ev::interrupt{ec::handover}) != effect::none)
        to_slot_.emplace_back(ev::interrupt{ec::handover});
    } else if (pool_.phase == phase::ready && coin()) {
      step_pool(ev::permit{});
      to_slot_.emplace_back(ev::permit{});
    } else if (pool_.is_wanted() && coin()) {
      step_pool(ev::park{});
    } else if (pool_.is_waiting()) {
      step_pool(one_of<ev::any>({ev::queue{}, ev::queue{true}, ev::block{}}));
    }
  }

  void answer_acquire() {
    acquiring_ = false;
    granted_ = coin();
    if (granted_)
      step_slot(ev::granted{});
    else
      step_slot(ev::refused{one_of({ec::cancelled, ec::lease_held, ec::not_due,
                                    ec::unavailable, ec::retire})});
  }

  void hear_of_worker() {
    auto event = one_of<ev::any>({ev::worker_down{}, ev::lost{}, ev::overdue{},
                                  ev::grace_over{}, ev::grace_over{true}});
    if (std::holds_alternative<ev::grace_over>(event)
        && !std::exchange(in_grace_, false))
      return;
    working_ = !std::holds_alternative<ev::worker_down>(event);
    step_slot(event);
  }

  void answer_release() {
    releasing_ = granted_ = false;
    if (slot_.phase == phase::returning)
      step_slot(ev::refused{dice_() % 8 == 0 ? ec::retire
                            : slot_.stop     ? ec::cancelled
                                             : slot_.veto});
    else if (slot_.veto != ec::none && coin())
      step_slot(ev::released{slot_.veto, exit_mode::abandoned, true});
    else if (dice_() % 8 == 0)
      step_slot(one_of<ev::released>({{ec::none, exit_mode::retired},
                                      {ec::work_permanent, exit_mode::none}}));
    else
      step_slot(
        one_of<ev::released>({{ec::none, exit_mode::finished},
                              {ec::fenced, exit_mode::none},
                              {ec::work_failed, exit_mode::abandoned}}));
  }

  effect apply(unit_state& state, const ev::any& event) {
    auto step = next(state, event);
    check(step.effect != effect::illegal, "a possible event is legal");
    check(!state.has_ended() || step.state.phase == state.phase,
          "an end is final");
    check(state.stop <= step.state.stop, "a stop never gets less urgent");
    // A `follow` event only repeats a transition of the SLOT, so it is not
    // recorded.
    if (step.state.phase != state.phase
        && !std::holds_alternative<ev::follow>(event))
      moves_.emplace(state.phase, step.state.phase);
    state = step.state;
    return step.effect;
  }

  effect step_pool(const ev::any& event) {
    return apply(pool_, event);
  }

  void step_slot(const ev::any& event) {
    auto before = slot_;
    auto what = apply(slot_, event);
    effects_.insert(what);
    if (!slot_.once && slot_.phase != before.phase)
      to_pool_.emplace_back(ev::follow{slot_.phase});
    perform(what);
    auto is_pause = what >= effect::retry && what <= effect::back_off;
    check(is_pause == (slot_.is_waiting() && before.is_active()),
          "a unit goes back to its POOL with a pause, and only then");
    check(!slot_.once || !slot_.is_waiting(), "a single run never rests");
    check(slot_.is_active() || abandoned_ || !(working_ || granted_),
          "a unit with a worker or a lease is active");
    check(!slot_.is_active() || slot_.once || pool_.is_active(),
          "the POOL counts each permit");
  }

  void perform(effect what) {
    switch (what) {
      case effect::acquire:
        check(!acquiring_ && !granted_ && !working_, "one run at a time");
        check(!slot_.stop, "no acquire begins after a stop");
        acquiring_ = true;
        break;
      case effect::check_wishes:
        to_slot_.push_back(one_of<ev::any>(
          {ev::start{}, ev::start{}, ev::give_back{ec::paused}}));
        break;
      case effect::start_worker:
        check(granted_ && !working_ && !releasing_, "work needs a grant");
        check(!slot_.stop && slot_.veto == ec::none, "no work after a stop");
        working_ = true;
        in_grace_ = abandoned_ = false;
        break;
      case effect::release:
      case effect::return_grant:
        check(granted_ && !releasing_, "a grant is released once");
        check(!working_, "no lease is released while its worker lives");
        releasing_ = true;
        break;
      case effect::abandon_worker:
        abandoned_ = true;
        break;
      default:
        if (what > effect::start_worker && what < effect::await_worker) {
          check(working_, "only a living worker is asked to stop");
          in_grace_ = true;
        }
    }
  }

  static ev::any pop(std::deque<ev::any>& mailbox) {
    auto first = mailbox.front();
    mailbox.pop_front();
    return first;
  }

  std::mt19937 dice_;
  std::set<move>& moves_;
  std::set<effect>& effects_;
  unit_state pool_;
  unit_state slot_;
  std::deque<ev::any> to_pool_;
  std::deque<ev::any> to_slot_;
  bool acquiring_ = false;
  bool granted_ = false;
  bool working_ = false;
  bool in_grace_ = false;
  bool abandoned_ = false;
  bool releasing_ = false;
};

/// Reads the transitions from the first and third column of the README's table.
std::set<move> documented_moves() {
  auto phases_in = [](const std::string& cell) {
    std::vector<phase> found;
    phase x{};
    for (std::uint8_t raw = 0; from_integer(raw, x); ++raw)
      if (cell.find('`' + to_string(x) + '`') != std::string::npos)
        found.push_back(x);
    return found;
  };
  std::set<move> result;
  std::ifstream page{std::string{test_paths::sources}
                     + "/actors/leasehold/slot/README.md"};
  for (std::string line; std::getline(page, line);) {
    std::istringstream row{line};
    std::array<std::string, 4> cells;
    for (auto& cell : cells)
      std::getline(row, cell, '|');
    for (auto from : phases_in(cells[1]))
      for (auto to : phases_in(cells[3]))
        result.emplace(from, to);
  }
  return result;
}

BOOST_AUTO_TEST_SUITE(unit_state_suite)

BOOST_AUTO_TEST_CASE(random_walks_keep_the_invariants_and_match_the_readme) {
  std::set<move> moves;
  std::set<effect> effects;
  for (unsigned seed = 1; seed <= 2000; ++seed)
    BOOST_TEST_CONTEXT("seed " << seed) {
      walk{seed, moves, effects}.run(200);
    }
  // The walks have produced every effect except `illegal`.
  BOOST_TEST(effects.size() == static_cast<std::size_t>(effect::announce_dead));
  BOOST_TEST((moves == documented_moves()));
}

BOOST_AUTO_TEST_CASE(an_illegal_step_is_reported_and_changes_nothing) {
  std::vector<std::string> reports;
  on_broken_invariant = [&](auto& text) { reports.push_back(text); };
  const unit_state running{.phase = phase::running};
  for (const ev::any& event : std::initializer_list<ev::any>{
         ev::granted{}, ev::permit{}, ev::queue{}, ev::park{}, ev::block{},
         ev::refused{ec::lease_held},
         ev::released{ec::none, exit_mode::none}}) {
    auto state = running;
    BOOST_TEST((advance(state, event, "w") == effect::illegal));
    BOOST_TEST((state == running));
  }
  on_broken_invariant = nullptr;
  BOOST_TEST_REQUIRE(reports.size() == 7u);
  BOOST_TEST(reports[0].find("a unit that is running gets no event granted")
             != std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace unit_state_test

// SPDX-License-Identifier: Apache-2.0
//
// The work that each test case runs, whichever API holds its lease. holder.py
// and work.sh do the same in their languages.
#pragma once

#include "leasehold/blocking.hpp"
#include "leasehold/support/text.hpp"

#include "support/observer.hpp"

#include <filesystem>
#include <fstream>
#include <thread>

namespace leasehold::ordinary {

using namespace std::chrono_literals;

inline constexpr auto look_interval = 100ms;

/// The grace is long, so that work that waits at a gate (a point where the test
/// holds it up) is never killed for stopping slowly on a busy machine.
inline constexpr auto long_grace = 1min;

inline std::string holder_name() {
  return internal::environment_value("HOLDER");
}

inline std::string store_url() {
  return internal::environment_value("LEASEHOLD_STORE");
}

inline std::string path_of(const std::string& name) {
  return internal::environment_value("OUT") + '/' + name;
}

/// Appends a line to the journal that all processes share.
inline void note(const std::string& unit, const std::string& what) {
  std::ofstream{path_of("journal"), std::ios::app}
    << holder_name() + ' ' + unit + ' ' + what + '\n';
}

inline void note_failure(const std::string& unit, const std::string& call,
                         ec code, const std::string& detail) {
  note(unit, "failed " + call + ' ' + to_string(code) + ' ' + detail);
}

inline bool is_open(const std::string& gate) {
  return std::filesystem::exists(path_of("gate." + gate));
}

inline void await_gate(const std::string& unit, const std::string& gate,
                       const std::stop_token& stop = {}) {
  if (!is_open(gate))
    note(unit, "at " + gate);
  while (!is_open(gate) && !stop.stop_requested())
    std::this_thread::sleep_for(look_interval);
}

/// Call this just before requesting the lease. A unit that tests the moment
/// `start` waits here until the test lets it ask.
inline void await_turn(const std::string& unit) {
  if (unit.ends_with(".start"))
    await_gate(unit, "ask");
  note(unit, "asks");
}

/// The work of every unit: two steps with a checkpoint each, and then a final
/// state. Each of the three adds one byte to the state. A unit named WAY.MOMENT
/// pauses at that moment, until the test opens the moment's gate or the work is
/// asked to stop.
class script {
public:
  enum class action { wait, store, end };

  script(std::string unit, const prior& found)
    : unit_(std::move(unit)), steps_(found.state.value_or("").size()) {
    auto has_succeeded = found.exit == exit_mode::finished
                         && found.reason == release_reason::none;
    was_done_ = steps_ == 3 || (steps_ == 2 && has_succeeded);
    note(unit_, (was_done_ ? "needless " : "began ") + to_string(found.exit));
  }

  action next(bool must_stop) {
    if (was_done_)
      return end_with(blocking::completed());
    if (!must_stop && is_held_up())
      return action::wait;
    if (steps_ == 2) {
      note(unit_, "done");
      return end_with(blocking::completed("xxx"));
    }
    if (!must_stop || (steps_ == 1 && unit_.ends_with(".checkpoint")))
      return action::store;
    note(unit_, "left");
    return end_with(blocking::stopped());
  }

  std::string next_state() const {
    return std::string(steps_ + 1, 'x');
  }

  void on_stored(ec code, const std::string& detail) {
    if (code == ec::none)
      note(unit_, "step " + std::to_string(++steps_));
    else
      note_failure(unit_, "checkpoint", code, detail);
  }

  /// Plays the whole script on this thread. `store` returns a
  /// blocking::failure.
  template <class MustStop, class Store>
  const work_result& play(MustStop must_stop, Store store) {
    for (auto x = next(must_stop()); x != action::end; x = next(must_stop())) {
      if (x == action::store) {
        blocking::failure why = store(next_state());
        on_stored(why.code, why.detail);
        if (why.code == ec::none)
          continue;
        if (must_stop())
          return result_ = blocking::failed("no checkpoint");
      }
      std::this_thread::sleep_for(look_interval);
    }
    return result_;
  }

  const work_result& result() const {
    return result_;
  }

  /// Returns the gate at which `unit` waits after `steps` steps; empty if it
  /// does not wait there.
  static std::string gate_of(const std::string& unit, std::size_t steps) {
    auto moment = unit.substr(unit.find('.') + 1);
    auto is_here = steps == 0   ? moment == "start"
                   : steps == 1 ? moment == "work" || moment == "checkpoint"
                                : steps == 2 && moment == "end";
    return is_here ? moment : "";
  }

private:
  bool is_held_up() {
    auto gate = gate_of(unit_, steps_);
    if (gate.empty() || is_open(gate))
      return false;
    if (!std::exchange(has_arrived_, true))
      note(unit_, "at " + gate);
    return true;
  }

  action end_with(work_result result) {
    result_ = std::move(result);
    return action::end;
  }

  std::string unit_;
  std::size_t steps_;
  bool was_done_ = false;
  bool has_arrived_ = false;
  work_result result_;
};

/// The units that a holder process must work on, and its signal to stop.
struct orders {
  std::vector<std::string> units;

  /// Triggered by TERM.
  std::stop_token stop;

  void await_stop() const {
    while (!stop.stop_requested())
      std::this_thread::sleep_for(look_interval);
  }

  /// Calls `hold` for each unit on a thread of its own, and waits for TERM.
  void
  for_each_unit(const std::function<void(const std::string&)>& hold) const {
    std::vector<std::jthread> threads;
    threads.reserve(units.size());
    for (const auto& unit : units)
      threads.emplace_back(hold, unit);
    await_stop();
  }
};

/// Notes what a pool or a region would tell its operator.
class alerts : public leasehold::test::observer {
public:
  void hear(const event_view& x) override {
    if (x.kind == event_kind::slot_lost)
      alert(x.tok.work_id(), "lost " + to_string(x.result.code));
    else if (x.kind == event_kind::slot_dead)
      alert(x.work_id, "dead " + to_string(x.result.code));
    else if (x.kind == event_kind::slot_stuck)
      alert(x.tok.work_id(), "stuck");
    else if (x.kind == event_kind::entity_failed)
      alert(x.work_id, "entity_failed " + std::string{x.result.detail});
    else if (x.kind == event_kind::slot_gave_up)
      alert(x.tok.work_id(), "gave_up");
  }

private:
  static void alert(std::string_view work_id, const std::string& what) {
    auto name = work_id.substr(work_id.find('/') + 1);
    note(std::string{name.substr(0, name.find_first_of("#:"))},
         "alert " + what);
  }
};

/// A lock or a place has no checkpoint, so the state is kept in a file that it
/// protects.
template <class MustStop, class IsHeld>
work_result play_in_file(const std::string& unit, MustStop must_stop,
                         IsHeld is_held) {
  auto path = path_of("state." + unit);
  prior found;
  std::ifstream{path} >> found.state.emplace();
  auto store = [&](const std::string& state) {
    if (!is_held())
      note(unit, "alert lost");
    std::ofstream{path} << state;
    return blocking::failure{};
  };
  auto result = script{unit, found}.play(must_stop, store);
  if (auto last = std::exchange(result.state, std::nullopt))
    store(*last);
  return result;
}

} // namespace leasehold::ordinary

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/memory.hpp"
#include "leasehold/protocol/invariant.hpp"

#include "simulation/node.hpp"
#include "simulation/simulation.hpp"
#include "simulation/weak_store.hpp"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

namespace leasehold::proof {

/// The setup and the faults of a run, which its seed decides in advance.
struct plan {
  plan() = default;

  explicit plan(std::uint64_t seed, ticks length);

  /// Adds up to `most` faults of each kind, which are all over by `until`.
  void add_faults(dice& all, ticks until, int most);

  duration ttl{0};
  bool tells_releases = false;
  /// Whether a process that starts again has the same name.
  bool same_names = false;
  /// The probabilities that the scheduler picks the same process again, and
  /// that it picks the oldest message.
  double in_bursts = 0;
  double in_order = 0;
  /// Whether the store is a weak_store.
  bool has_weak_store = false;
  std::vector<node_plan> nodes;
  std::vector<fault> faults;
  /// The source of randomness for the scheduler and the network.
  dice luck{0};
};

/// Runs one simulation: it starts and schedules the processes of a `plan`,
/// injects its faults, and checks the result.
class stage {
public:
  stage(const run_options& how, plan what)
    : plan_(std::move(what)), luck_(plan_.luck.split()),
      outside_(plan_.luck.split(), options_for(how)), length_(how.length) {
    internal::on_broken_invariant
      = [this](const std::string& text) { complain("invariant", {}, text); };
    for (std::size_t i = 0; i < plan_.nodes.size(); ++i) {
      places_.emplace_back();
      start(i);
    }
    if (how.faults)
      plan_.faults = *how.faults;
    for (auto& x : plan_.faults) {
      at(x.at, [this, &x] { begin(x); });
      if (x.kind < fault_kind::clock_forward || x.kind == fault_kind::split)
        at(x.at + x.lasts, [this, &x] { outside_.end(x); });
    }
  }

  stage(const stage&) = delete;
  stage& operator=(const stage&) = delete;

  ~stage() {
    internal::on_broken_invariant = nullptr;
  }

  void run() {
    at(length_ * 4 / 5, [this] { want(); });
    // Stop all processes a minute before the end, which leaves time for the
    // calls that are still in flight.
    at(length_ - 60 * second, [this] { stop_all(); });
    run_until(length_ + 60 * second);
  }

  void run_until(ticks limit) {
    at(limit, [] {});
    while (true) {
      if (auto* x = next()) {
        ++steps_;
        auto pick = luck_.chance(plan_.in_order) ? 0 : luck_.next();
        x->step(pick);
        continue;
      }
      if (look_for_ended())
        continue;
      auto when = outside_.next_event();
      for (auto& x : places_)
        if (x.now && x.awake)
          when = std::min(when, x.now->next_timer());
      if (when > limit)
        break;
      if (when > outside_.now())
        same_time_ = 0;
      outside_.advance(when);
      for (auto& x : places_)
        if (x.now && x.awake && x.now->next_timer() <= outside_.now())
          x.now->fire_timers();
    }
  }

  environment& outside() {
    return outside_;
  }

  /// Returns the plan for editing. A change to a process's settings applies
  /// from its next start.
  plan& script() {
    return plan_;
  }

  /// Stops a process in good order, and starts it again `pause` after its end.
  void restart(std::size_t i, ticks pause = 0) {
    places_[i].pause = pause;
    places_[i].again = true;
    stop(i);
  }

  /// Stops or kills a process, and leaves its place empty.
  void switch_off(std::size_t i, bool kills) {
    auto& x = places_[i];
    x.again = false;
    if (kills && x.now)
      end(x);
    else
      stop(i);
  }

  /// Starts a process if its place is empty, or when a stop has made it so.
  void switch_on(std::size_t i) {
    if (!places_[i].now)
      start(i);
    else if (places_[i].stopping)
      restart(i);
  }

  bool has_processes() const {
    return std::ranges::any_of(places_,
                               [](auto& x) { return x.now != nullptr; });
  }

  /// Starts a fault. A fault of the network or the store lasts until
  /// `environment::end` is called.
  void begin(const fault& x) {
    if (x.kind < fault_kind::pause || x.kind == fault_kind::split) {
      outside_.begin(x);
      return;
    }
    if (x.kind == fault_kind::failover) {
      fail_over_in(x.lasts);
      return;
    }
    auto i = x.who % places_.size();
    auto& victim = places_[i];
    if (!victim.now || !victim.awake)
      return;
    if (x.kind == fault_kind::crash) {
      end(victim);
      outside_.after(std::max(x.lasts, millisecond), [this, i] { start(i); });
    } else if (x.kind == fault_kind::restart) {
      restart(i);
    } else if (x.kind == fault_kind::starve) {
      victim.now->occupy(x.lasts);
    } else if (!victim.stopping) {
      victim.awake = false;
      auto since = outside_.now();
      auto life = victim.lives;
      auto sleeps = x.kind == fault_kind::suspend;
      outside_.after(
        std::max(x.lasts, millisecond), [this, i, since, life, sleeps] {
          auto& up = places_[i];
          if (up.lives != life)
            return;
          up.awake = true;
          if (sleeps)
            up.now->slept(outside_.now() - since);
          // A process notices a suspend of its machine only shortly after it
          // wakes up.
          auto ttl = plan_.ttl.count() * microsecond;
          auto late = std::max(ttl / 30, 110 * millisecond);
          auto until = outside_.now() + (sleeps ? late : 0);
          outside_.story().marks.push_back({mark_kind::resumed,
                                            outside_.instant_of(until),
                                            outside_.name_of(up.who),
                                            {},
                                            0,
                                            outside_.instant_of(since),
                                            0});
        });
    }
  }

  void complain(std::string rule, std::string work, std::string text) {
    outside_.complain(std::move(rule), std::move(work), std::move(text));
  }

  /// Ends the processes that are left, and checks the history.
  run_report report() {
    for (auto& x : places_)
      if (x.now)
        end(x);
    run_report result;
    result.hash = outside_.hash() ^ (steps_ * 0x9e3779b97f4a7c15);
    result.steps = steps_;
    result.faults = plan_.faults;
    result.story = std::move(outside_.story());
    // Drop the calls that the checker does not need: refused acquires, and
    // those on the fleet's own records, which guard no work.
    std::erase_if(result.story.calls, [](auto& x) {
      return x.code == ec::lease_held || x.code == ec::not_due
             || x.work.starts_with(internal::reserved_prefix);
    });
    result.violations = check(result.story, {0, plan_.has_weak_store});
    for (auto& x : outside_.problems)
      result.violations.push_back(std::move(x));
    return result;
  }

private:
  struct place {
    std::unique_ptr<node> now;
    bool awake = true;
    /// How often a process was started here.
    int lives = 0;
    bool stopping = false;
    /// Whether to start the process again when it has ended.
    bool again = false;
    ticks pause = 0;
    std::size_t who = 0;
  };

  environment::options options_for(const run_options& how) {
    environment::options result;
    store_clock clock = [this] { return outside_.store_time(); };
    result.store = how.open != nullptr
                     ? how.open(clock)
                     : std::make_unique<backend::memory_store>(clock);
    if (plan_.has_weak_store)
      result.store.reset(weak_ = new weak_store{clock});
    result.ttl = plan_.ttl;
    result.tells_releases = plan_.tells_releases;
    result.processes = plan_.nodes.size();
    return result;
  }

  void at(ticks when, std::function<void()> what) {
    outside_.after(std::max<ticks>(when - outside_.now(), 0), std::move(what));
  }

  // -- processes --------------------------------------------------------------

  void start(std::size_t i) {
    auto& x = places_[i];
    ++x.lives;
    x.awake = true;
    x.stopping = false;
    auto plan = plan_.nodes[i];
    auto name = plan.holder_id + "#" + std::to_string(x.lives);
    if (!plan_.same_names)
      plan.holder_id = plan.host.empty()
                         ? name
                         : plan.host + ':' + std::to_string(started_) + ":0000";
    plan.seed += static_cast<std::uint64_t>(x.lives);
    ++started_;
    x.who = outside_.joined();
    x.now = start_node(outside_, i, name, std::move(plan));
  }

  void end(place& x) {
    if (auto left = x.now->crash(); left > 0)
      outside_.problems.push_back({"shutdown",
                                   {},
                                   outside_.at(),
                                   std::to_string(left) + " actors of "
                                     + outside_.name_of(x.who)
                                     + " did not end"});
    x.now = nullptr;
  }

  void stop(std::size_t i) {
    auto& x = places_[i];
    if (!x.now || x.stopping)
      return;
    x.stopping = true;
    x.now->stop();
    outside_.note(mark_kind::stopping, x.who, {}, 0,
                  outside_.instant_of(outside_.now() + x.now->stop_limit()));
  }

  void stop_all() {
    for (std::size_t i = 0; i < places_.size(); ++i) {
      places_[i].again = false;
      stop(i);
    }
  }

  /// Handles the processes that have ended. Returns whether that has given any
  /// process something to do.
  bool look_for_ended() {
    auto result = false;
    for (std::size_t i = 0; i < places_.size(); ++i) {
      auto& x = places_[i];
      if (!x.stopping || !x.now || !x.awake)
        continue;
      if (x.now->ended()) {
        end(x);
        if (auto again = std::exchange(x.again, false); again && x.pause > 0)
          outside_.after(x.pause, [this, i] { start(i); });
        else if (again)
          start(i);
      }
      result = result || (x.now && x.now->can_run());
    }
    return result;
  }

  /// Picks a process that has something to do; null if there is none.
  node* next() {
    if (++same_time_ > 1'000'000) {
      if (outside_.problems.empty())
        outside_.problems.push_back(
          {"idle", {}, outside_.at(), "time stands still"});
      return nullptr;
    }
    auto able = [](place& x) { return x.now && x.awake && x.now->can_run(); };
    if (last_ < places_.size() && able(places_[last_])
        && luck_.chance(plan_.in_bursts))
      return places_[last_].now.get();
    std::size_t count = 0;
    for (std::size_t i = 0; i < places_.size(); ++i)
      if (able(places_[i]) && luck_.below(++count) == 0)
        last_ = i;
    return count == 0 ? nullptr : places_[last_].now.get();
  }

  // -- faults -----------------------------------------------------------------

  void fail_over_in(ticks lag) {
    outside_.after(lag, [this, replica = weak_->copy(), since = outside_.at()] {
      for (auto& work : weak_->go_back_to(replica))
        outside_.story().marks.push_back(
          {mark_kind::undone, outside_.at(), "operator", work, 0, since, 0});
    });
  }

  /// Call this when all faults are over. From then on, each free unit that a
  /// process wants must be acquired within a time limit.
  void want() {
    std::int64_t back = 0;
    for (auto& x : plan_.faults)
      if (x.kind == fault_kind::clock_back)
        back += x.lasts;
    std::set<std::string> all;
    duration pause{0};
    for (auto& x : places_) {
      if (!x.now || x.stopping)
        continue;
      for (auto& unit : x.now->wants())
        all.insert(unit);
    }
    for (auto& x : plan_.nodes)
      pause = std::max({pause, x.idle, x.rerun, x.backoff});
    // The limit allows for the expiry of a lease whose holder never learned of
    // the grant, then for a poll, and for two calls that may have been in
    // flight.
    auto limit = back
                 + (2 * plan_.ttl.count() + pause.count() * 2) * microsecond
                 + 15 * second;
    if (outside_.now() + limit > length_ - 60 * second)
      return;
    for (auto& unit : all)
      outside_.story().marks.push_back(
        {mark_kind::wanted, outside_.at(), "everybody", unit, 0, 0,
         outside_.instant_of(outside_.now() + limit)});
  }

  plan plan_;
  /// Points to the store that `outside_` owns, if that is a weak_store.
  weak_store* weak_ = nullptr;
  dice luck_;
  environment outside_;
  ticks length_;
  std::vector<place> places_;
  std::size_t started_ = 0;
  std::size_t last_ = 0;
  std::uint64_t steps_ = 0;
  std::uint64_t same_time_ = 0;
};

} // namespace leasehold::proof

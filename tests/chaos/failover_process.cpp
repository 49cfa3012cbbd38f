// SPDX-License-Identifier: Apache-2.0
//
// The holder or the rival of tests/chaos/failover.py. Runs until its input
// ends:
//
//   failover_process URL NAME KEPT MOVING [leasehold.OPTION=VALUE...]
//
// It waits for all units. It keeps KEPT of them, and gives the MOVING ones back
// after one checkpoint. The state of a unit counts its checkpoints. Prints
//
//   MICROSECONDS granted|read|stored|released|lost UNIT TOKEN COUNT
#include "leasehold/lease_config.hpp"
#include "leasehold/open_lease.hpp"

#include <algorithm>
#include <chrono>
#include <iostream>
#include <optional>
#include <string>
#include <vector>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

/// The time between two checkpoints of the units "kept/N", whose leases are
/// never released. An outage is measured with this precision.
constexpr auto pace = 25ms;

/// The pause before an acquire or a release is tried again.
constexpr auto rest = 200ms;

struct unit {
  std::string name;
  bool moves = false;
  std::optional<grant> held{};
  std::int64_t count = 0;
  bool is_busy = false;
};

std::int64_t count_in(const prior& found) {
  return std::stoll(found.state.value_or("0"));
}

window_time shared_time() {
  return internal::system_window_clock().now();
}

void print(window_time at, std::string_view event, const token& tok,
           std::int64_t count = 0) {
  std::cout << at / 1us << ' ' << event << ' ' << tok.work_id() << ' '
            << tok.number() << ' ' << count << std::endl;
}

/// Prints an event only while the window is open, since a later reply may
/// describe a lease that has moved on.
void print_if_held(std::string_view event, const grant& got,
                   const prior& found) {
  if (auto at = shared_time(); got.window->held())
    print(at, event, got.tok, count_in(found));
}

class holder : public caf::event_based_actor {
public:
  holder(caf::actor_config& cfg, lease_actor lease, int kept, int moving)
    : caf::event_based_actor(cfg), lease_(std::move(lease)), holds_(this),
      writers_(static_cast<std::size_t>(kept + 3) / 4) {
    for (int i = 0; i < kept; ++i)
      units_.push_back({"kept/" + std::to_string(i)});
    for (int i = 0; i < moving; ++i)
      units_.push_back({"moving/" + std::to_string(i), true});
  }

  caf::behavior make_behavior() override {
    for (auto& x : units_)
      acquire(x);
    write_in_turn(0);
    return {[this](std::uint64_t id) { delayed_.extract(id).mapped()(); }};
  }

private:
  void after(duration delay, std::function<void()> step) {
    delayed_.emplace(++last_delayed_, std::move(step));
    post(this, last_delayed_).delay(delay).send(this);
  }

  template <class Request>
  auto ask(Request what) {
    return post(this, std::move(what)).request(lease_, caf::infinite);
  }

  void acquire(unit& x) {
    acquire_request what;
    what.work_id = x.name;
    what.wait = true;
    ask(what).then([this, &x](const grant& got) { begin(x, got); },
                   [this, &x](const caf::error&) { acquire_later(x); });
  }

  void acquire_later(unit& x) {
    x.held.reset();
    after(rest, [this, &x] { acquire(x); });
  }

  void begin(unit& x, const grant& got) {
    print_if_held("granted", got, got.found);
    x.held = got;
    x.count = count_in(got.found);
    holds_.add(this, got.hold, [this, &x, got](const caf::error& why) {
      print(std::min(shared_time(), got.window->end()), "lost", got.tok);
      std::cerr << x.name << ": " << render(why) << '\n';
      acquire_later(x);
    });
    if (x.moves)
      store(x, got);
  }

  void write_in_turn(std::size_t turn) {
    if (auto& x = units_[turn % writers_]; x.held && !x.is_busy)
      read_and_store(x, *x.held);
    after(pace, [this, turn] { write_in_turn(turn + 1); });
  }

  /// Reads the state, and then stores the next checkpoint. Without the read,
  /// the new checkpoint would hide that a failover has lost the previous one.
  void read_and_store(unit& x, const grant& got) {
    x.is_busy = true;
    ask(read_request{got.tok})
      .then(
        [this, &x, got](const prior& found) {
          print_if_held("read", got, found);
          store(x, got);
        },
        [&x](const caf::error&) { x.is_busy = false; });
  }

  void store(unit& x, const grant& got) {
    auto count = ++x.count;
    ask(checkpoint_request{got.tok, std::to_string(count)})
      .then(
        [this, &x, got, count](const confirmation&) {
          print(shared_time(), "stored", got.tok, count);
          finish(x, got);
        },
        [this, &x, got](const caf::error&) { finish(x, got); });
  }

  void finish(unit& x, const grant& got) {
    x.is_busy = false;
    if (auto at = shared_time(); x.moves && got.window->held()) {
      holds_.remove(this, got.hold.address());
      print(at, "released", got.tok);
      release(x, got);
    }
  }

  void release(unit& x, const grant& got) {
    ask(release_request{got.tok, exit_mode::finished})
      .then([this, &x](const confirmation&) { acquire_later(x); },
            [this, &x, got](const caf::error& why) {
              if (internal::error_as<ec>(why) == ec::fenced
                  || shared_time() > got.window->end())
                acquire_later(x);
              else
                after(rest, [this, &x, got] { release(x, got); });
            });
  }

  lease_actor lease_;
  internal::watches holds_;
  /// How many of the units "kept/N", whose leases this process never releases,
  /// store checkpoints. The rest of those units only have their leases renewed.
  std::size_t writers_;
  std::vector<unit> units_;
  std::map<std::uint64_t, std::function<void()>> delayed_;
  std::uint64_t last_delayed_ = 0;
};

int refuse(const caf::error& why) {
  std::cerr << "failover_process: " << render(why) << '\n';
  return 70;
}

} // namespace

int main(int argc, char** argv) {
  if (argc < 5) {
    std::cerr << "failover_process: see the head of its source\n";
    return 64;
  }
  lease_config<> cfg;
  std::vector<std::string> settings{argv + 5, argv + argc};
  settings.emplace_back("caf.scheduler.policy=sharing");
  if (auto why = cfg.apply(settings))
    return refuse(why);
  caf::actor_system sys{cfg};
  lease_options options;
  options.holder_id = argv[2];
  auto lease = open_lease(sys, argv[1], options, backend::schema_policy::apply);
  if (!lease)
    return refuse(lease.error());
  sys.spawn<holder>(*lease, std::stoi(argv[3]), std::stoi(argv[4]));
  std::cin.tie(nullptr);
  std::cin.get();
  std::_Exit(0);
}

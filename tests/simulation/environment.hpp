// SPDX-License-Identifier: Apache-2.0
//
// What lies outside of the simulated processes: time, the network, the store,
// and everything that goes wrong there. Knows no actors.
#pragma once

#include "leasehold/backend/store.hpp"

#include "simulation/checker.hpp"
#include "simulation/dice.hpp"
#include "simulation/history.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <queue>
#include <string>
#include <vector>

namespace leasehold::proof {

/// Nanoseconds of true time since the start of a run.
using ticks = std::int64_t;

inline constexpr ticks microsecond = 1000;
inline constexpr ticks millisecond = 1000 * microsecond;
inline constexpr ticks second = 1000 * millisecond;

enum class fault_kind : std::uint8_t {
  // The network, for all or for one process.
  cut,
  slow,
  lose_requests,
  lose_replies,
  deliver_late,
  deliver_twice,
  // The store.
  down,
  read_only,
  clock_forward,
  clock_back,
  sweep,
  fence,
  forget,
  // A process.
  pause,
  suspend,
  crash,
  restart,
  // Only in the scene "load". All threads of a process's scheduler are busy.
  starve,
  // The store loses what it confirmed while this lasted.
  failover,
  // Only in the scene "entities". A process reaches the store, but no peer.
  split,
  // Only on an ordinary day. The store takes its calls up when this is over.
  stall,
  // A process ends in good order, by stop messages or by exit messages, and
  // then stays away for as long as this lasts.
  stop,
  exit,
  // An operator hands all work over.
  handover,
};

/// The last that all scenes have.
inline constexpr auto last_fault_kind = fault_kind::restart;

std::string_view to_string(fault_kind kind);

struct fault {
  fault_kind kind = fault_kind::cut;
  ticks at = 0;
  ticks lasts = 0;
  /// Which process; all if there is no such one.
  std::size_t who = 0;
  /// How probable it makes what it is about.
  double rate = 1;
};

std::string to_string(const fault& x);

class environment {
public:
  using on_reply = std::function<void(std::vector<backend::outcome>&)>;
  using on_freed = std::function<void(const std::string& work_id)>;

  struct options {
    backend::store_ptr store;
    duration ttl{0};
    /// After so long a driver gives up.
    ticks limit = 3 * second;
    /// Whether the store tells of releases.
    bool tells_releases = false;
    std::size_t processes = 1;
  };

  environment(dice luck, options how);

  // -- time -------------------------------------------------------------------

  ticks now() const {
    return now_;
  }

  /// On the clock of the history.
  instant instant_of(ticks x) const {
    return x / microsecond;
  }

  instant at() const {
    return instant_of(now_);
  }

  /// By the store's clock.
  std::int64_t store_time() const {
    return 1'800'000'000'000'000 + at() + store_offset_;
  }

  void after(ticks pause, std::function<void()> what);

  /// When the next thing happens out here; `never` if nothing will.
  ticks next_event() const {
    return events_.empty() ? never : events_.top().at;
  }

  /// Moves time and does what is due.
  void advance(ticks to);

  // -- processes --------------------------------------------------------------

  /// A process that starts, or starts again; returns its number. `place` tells
  /// the machine that it runs on.
  std::size_t join(std::size_t place, std::string name, on_freed hears);

  /// The number that the next process gets.
  std::size_t joined() const {
    return members_.size();
  }

  /// It is dead: nobody answers it any more.
  void leave(std::size_t who);

  /// Sends operations to the store.
  void send(std::size_t who, std::vector<backend::operation> ops,
            on_reply then);

  void list(std::size_t who, const backend::list_query& query,
            std::function<void(backend::listing&)> then);

  /// For an operator: at once, and past all faults.
  std::vector<backend::outcome>
  execute_now(std::span<const backend::operation> ops);

  backend::listing list_now(const backend::list_query& query) {
    return how_.store->list(query);
  }

  /// Sees each operation that took effect.
  std::function<void(const backend::operation&, const backend::outcome&)> audit;

  /// Sees each call as it leaves its process. A listing has no operation.
  std::function<void(std::size_t place, const backend::operation* op,
                     const std::string& subject)>
    on_call;

  /// If it returns a time above zero for an operation, the request fails at
  /// once with an unknown outcome, and reaches the store after that time.
  std::function<ticks(const backend::operation&)> hold_back;

  /// May change a listing, and the time until it arrives.
  std::function<void(backend::listing&, ticks& delay)> on_list;

  /// How many operations and listed rows the processes have cost the store.
  std::uint64_t operations = 0;
  std::uint64_t rows_listed = 0;

  // -- faults -----------------------------------------------------------------

  void begin(const fault& x);

  void end(const fault& x);

  /// An operator fences or forgets this row.
  void operate(fault_kind kind, const backend::row& row);

  double rate(fault_kind kind, std::size_t place) const;

  bool is(fault_kind kind, std::size_t place) const {
    return rate(kind, place) > 0;
  }

  ticks latency(std::size_t place);

  // -- the story --------------------------------------------------------------

  void note(mark_kind kind, std::size_t who, const std::string& work = {},
            std::int64_t token = 0, instant until = 0, instant since = 0);

  /// A violation that the history does not show.
  void complain(std::string rule, std::string work, std::string text) {
    problems.push_back(
      {std::move(rule), std::move(work), at(), std::move(text)});
  }

  std::vector<violation> problems;

  const std::string& name_of(std::size_t who) const {
    return members_.at(who).name;
  }

  history& story() {
    return story_;
  }

  /// Of all that the store answered.
  std::uint64_t hash() const {
    return hash_;
  }

private:
  struct event {
    ticks at;
    std::uint64_t order;
    std::function<void()> what;

    bool operator<(const event& other) const {
      return at != other.at ? at > other.at : order > other.order;
    }
  };

  struct member {
    std::string name;
    std::size_t place = 0;
    bool alive = true;
    on_freed hears;
    /// When the last request of each session arrived: they keep their order.
    ticks arrived[2] = {0, 0};
    ticks answered[2] = {0, 0};
  };

  struct flight {
    std::size_t who = 0;
    std::vector<backend::operation> ops;
    /// Indexes of its calls in the story.
    std::size_t first_call = 0;
    on_reply then;
    bool over = false;
  };

  using flight_ptr = std::shared_ptr<flight>;

  std::vector<backend::outcome> apply(const flight& x, bool tell);

  void answer(const flight_ptr& x, std::vector<backend::outcome> got,
              instant effect);

  void answer_all(const flight_ptr& x, ec code, const char* detail);

  /// As `after`, but not before the end of a stall that is in force by then.
  /// Calls `give_up` too if that exceeds the limit of a driver.
  void reach_store(ticks pause, std::function<void()> give_up,
                   std::function<void()> what);

  void tell_freed(const std::string& work_id);

  /// What an operator does to some row.
  void operate(fault_kind kind);

  std::vector<backend::outcome>
  execute(const std::vector<backend::operation>& ops);

  dice luck_;
  options how_;
  ticks now_ = second;
  std::int64_t store_offset_ = 0;
  std::uint64_t last_event_ = 0;
  std::priority_queue<event> events_;
  std::vector<member> members_;
  std::vector<fault> active_;
  history story_;
  std::uint64_t hash_ = 0;
};

} // namespace leasehold::proof

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/outbox/outbox.hpp"

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

namespace leasehold::internal {

/// What other threads can read about the pending releases, without a message to
/// the LEASE.
struct release_gauge {
  std::atomic<std::size_t> count{0};
  std::atomic<void (*)()> on_delay{nullptr};
};

/// The gauge of the LEASE `whom`, which must come from spawn_lease.
release_gauge& gauge_of(const lease_actor& whom);

inline bool has_unreleased(const lease_actor& whom) {
  auto* gauge = shared_by<release_gauge>(whom);
  return gauge != nullptr && gauge->count > 0;
}

/// Tracks the leases whose work has ended and whose final checkpoint or release
/// is still unanswered, and the callers that wait for them. A lease is
/// identified by the pointer to its window.
class pending_releases {
public:
  using selection = std::vector<lease_window_ptr>;

  pending_releases(lease_impl::base* self, const lease_options& options,
                   release_gauge& gauge)
    : self_(self), options_(options), gauge_(gauge) {
    // nop
  }

  /// A window that stands for a release without a lease, for the time `limit`.
  lease_window_ptr new_debt(std::chrono::nanoseconds limit) const {
    const auto& clock = *options_.clock;
    return std::make_shared<lease_window>(clock, clock.now() + limit);
  }

  void add(const lease_window_ptr& window, const std::string& work_id,
           repeats_ptr repeats);

  void remove(const lease_window_ptr& window);

  bool contains(const lease_window_ptr& window) const {
    return all_.contains(window);
  }

  /// Call it when the final checkpoint or the release of this lease has failed
  /// and will be repeated. It calls the gauge's `on_delay`, and logs a long
  /// delay.
  void note_delay(const lease_window_ptr& window);

  selection select(const await_releases& which) const;

  /// Calls `then` once, when each of `these` releases is over or is no longer
  /// worth waiting for. That may be at once.
  void await(selection these, std::function<void()> then);

  void on_wake();

  /// Ends all waits.
  void close();

private:
  using time_point = caf::actor_clock::time_point;

  using index = std::multimap<std::string, lease_window_ptr>;
  using waiter_id = std::uint64_t;

  struct entry {
    index::iterator unit;
    /// Controls the retries of the release. Null if the request had none, as
    /// with a release that is not part of a run.
    repeats_ptr repeats;
    time_point began;
    /// When the first wait for this release began. All waits count from then,
    /// so that consecutive waits do not add up.
    std::optional<time_point> awaited_since{};
    bool is_announced = false;
    /// The waiters that have got as far as this release.
    std::set<waiter_id> waiters{};
  };

  struct waiter {
    selection open;
    std::function<void()> then;
    time_point since;
  };

  /// How long this release is still worth waiting for.
  duration time_left(const lease_window_ptr& window) const;

  /// Calls `announce` for each release that has kept its caller blocked for at
  /// least `silent_wait`.
  void announce_awaited();

  void review(waiter_id id);

  void review_in(waiter_id id, duration pause);

  /// Tells `on_release_wait`, or else the log, which releases are being waited
  /// for, unless `example` has been announced already.
  void announce(const lease_window_ptr& example);

  lease_impl::base* self_;
  const lease_options& options_;
  release_gauge& gauge_;
  std::unordered_map<lease_window_ptr, entry> all_;
  index by_work_id_;
  std::map<waiter_id, waiter> waiters_;
  waiter_id last_waiter_ = 0;
  bool has_told_of_delay_ = false;
  alarms<waiter_id> alarm_;
  alarms<int> callers_alarm_;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/port.hpp"
#include "leasehold/fleet/view.hpp"
#include "leasehold/random.hpp"

#include <functional>
#include <string>
#include <vector>

namespace leasehold::fleet {

/// Whether the store does not allow a member's record, as opposed to an outage
/// or a lost race.
inline bool is_refusal(ec code) noexcept {
  return code == ec::store_failed || code == ec::invalid_argument
         || code == ec::state_too_large;
}

/// The record of one member. It guards no work, so it needs no window and does
/// not go through the LEASE: observers see only the leases of their units.
class membership {
public:
  /// `tell` gets the outcome of each attempt to join, of each refused report
  /// and of the first good one after it, and an ok after leaving.
  membership(port& io, duration ttl, random_source_ptr random,
             std::function<void(const backend::outcome&)> tell);

  /// Empty while it is no member.
  const token& record() const {
    return record_;
  }

  /// After each poll: joins, reports changes, keeps the record alive, and
  /// deletes lapsed records.
  void update(const member& self, const look& got, bool tidies);

  /// Reports a change without waiting for a poll, if it is a member.
  void report_now(const member& self);

  /// Ends the membership; the release notice tells the others.
  void leave();

  /// The operations that `leave` sends, for an actor that cannot wait for the
  /// answer.
  std::vector<backend::operation> leave_operations();

  bool is_busy() const {
    return in_flight_ > 0;
  }

  /// Since when the store has owed it an answer; now if it owes none.
  moment silent_since() const {
    return is_busy() ? asked_at_ : io_.now();
  }

  /// When a report last failed to reach the store.
  moment outage_at() const {
    return outage_at_;
  }

private:
  /// Reuses a lapsed record if there is one, so that records do not pile up
  /// where nobody may delete them.
  void join(const std::string& leftover);

  void count_request();

  void report();

  void tidy(const look& got);

  /// Releases a wish whose writer was cut off, so that the sweeps of older
  /// versions and of users' stores do not take it for a lapsed lease.
  void preserve(const backend::listing& records);

  port& io_;
  duration ttl_;
  random_source_ptr random_;
  std::function<void(const backend::outcome&)> tell_;
  member self_;
  member reported_;
  token record_;
  std::int64_t expires_us_ = 0;
  moment join_at_ = long_ago;
  moment outage_at_ = long_ago;
  moment tidy_at_ = long_ago;
  moment preserve_at_ = long_ago;
  int in_flight_ = 0;
  moment asked_at_{0};
  bool leaving_ = false;
  bool is_refused_ = false;
};

} // namespace leasehold::fleet

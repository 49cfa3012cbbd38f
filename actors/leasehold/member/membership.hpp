// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/port.hpp"
#include "leasehold/fleet/view.hpp"
#include "leasehold/random.hpp"

#include <functional>
#include <string>
#include <vector>

namespace leasehold::fleet {

/// Whether an error means that the store does not allow a member record, as
/// opposed to an outage or a lost race.
inline bool is_refusal(ec code) noexcept {
  return code == ec::store_failed || code == ec::invalid_argument
         || code == ec::state_too_large;
}

/// Keeps the record of one member in the store. That record guards no work, so
/// no timer watches for its expiry. It does not go through the LEASE, so that
/// observers see only the leases of their units.
class membership {
public:
  /// `tell` gets the outcome of each attempt to join, of each update that the
  /// store refuses, and of the first successful update after a refusal. After
  /// leaving, it gets a success.
  membership(port& io, duration ttl, random_source_ptr random,
             std::function<void(const backend::outcome&)> tell);

  /// The token of the member record; empty while the pool is not a member.
  const token& record() const {
    return record_;
  }

  /// Call it after each poll. It joins the fleet, stores changes of `self`, and
  /// renews the record. With `tidies`, it also deletes lapsed records.
  void update(const member& self, const snapshot& got, bool tidies);

  /// Stores a change of `self` without waiting for a poll, if the pool is a
  /// member.
  void report_now(const member& self);

  /// Ends the membership. The other members learn of that from the store's
  /// notice of the release.
  void leave();

  /// The operations that `leave` sends, for an actor that cannot wait for the
  /// answer.
  std::vector<backend::operation> leave_operations();

  bool is_busy() const {
    return in_flight_ > 0;
  }

  /// Since when a request to the store has been unanswered; now if none is.
  moment silent_since() const {
    return is_busy() ? asked_at_ : io_.now();
  }

  /// When an update of the record last failed to reach the store.
  moment outage_at() const {
    return outage_at_;
  }

private:
  /// Acquires a member record. It reuses the lapsed record `leftover` unless
  /// that is empty, so that records do not pile up where nobody may delete
  /// them.
  void join(const std::string& leftover);

  void count_request();

  void report();

  void tidy(const snapshot& got);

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
  int in_flight_ = 0;
  moment asked_at_{0};
  bool leaving_ = false;
  bool is_refused_ = false;
};

} // namespace leasehold::fleet

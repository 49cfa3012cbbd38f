// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/internal/port.hpp"
#include "leasehold/fleet/view.hpp"
#include "leasehold/random.hpp"

#include <functional>
#include <string>
#include <vector>

namespace leasehold::fleet {

/// The record of one member. It guards no work, so it needs no window and does
/// not go through the LEASE: observers see only the leases of their units.
class membership {
public:
  /// `tell` gets the outcome of each attempt to join, and an ok after leaving.
  membership(port& io, duration ttl, random_source_ptr random,
             std::function<void(const backend::outcome&)> tell);

  /// Empty while it is no member.
  const token& record() const {
    return record_;
  }

  /// After each poll: joins, reports changes, keeps the record alive, and
  /// deletes leftovers.
  void update(const member& self, const backend::listing& records);

  /// Ends the membership; the release notice tells the others.
  void leave();

  /// What `leave` sends, for an actor that cannot wait for the answer.
  std::vector<backend::operation> farewell();

  bool is_busy() const {
    return in_flight_ > 0;
  }

private:
  /// Takes over a leftover if there is one, so that records do not pile up
  /// where nobody may delete them.
  void join(const std::string& leftover);

  void report();

  void tidy(const std::vector<token>& stale);

  port& io_;
  duration ttl_;
  random_source_ptr random_;
  std::function<void(const backend::outcome&)> tell_;
  member self_;
  member reported_;
  token record_;
  std::int64_t expires_us_ = 0;
  moment join_at_ = long_ago;
  moment tidy_at_ = long_ago;
  int in_flight_ = 0;
  bool leaving_ = false;
};

} // namespace leasehold::fleet

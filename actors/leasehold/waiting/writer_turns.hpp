// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/waiting/lines.hpp"

namespace leasehold::internal {

/// Decides when the plain acquires of a LEASE stand in the line of their name.
///
/// A line would halve the turns of a hot lock, so an acquire tries first, and
/// joins only after it has lost for a while. A process that takes a name again
/// and again looks at its line now and then, and queues if somebody waits.
class writer_turns {
public:
  using time_point = caf::actor_clock::time_point;

  /// Gets a name after each look at its line, and the holder of the first
  /// record that is ahead; that is empty if it is this process's turn.
  using on_look = std::function<void(const std::string&, const std::string&)>;

  /// How the first waiter of a line stands.
  struct line_status {
    bool has_record = false;
    /// Others may be waiting for it, so it must not be slow to take its turn.
    bool holds_others_up = false;
  };

  writer_turns(lease_impl::base* self, record_calls& calls, lines& all,
               on_look tell)
    : self_(self), calls_(calls), lines_(all), tell_(std::move(tell)) {
    // nop
  }

  /// Whether the request may be sent now. If not, `on_look` will decide.
  bool lets_try(const acquire_request& request);

  /// Call it when a holder has refused an attempt.
  line_status on_refusal(const acquire_request& request,
                         const backend::outcome& got);

  /// Whether this process is joining the line, or stands in one that has moved
  /// of late.
  bool expects_turn(const std::string& name) const;

  /// Leaves the line, after a grant or when nobody waits any more.
  void end_wait(const std::string& name);

  /// Call it when a release is sent, and when it is confirmed.
  void on_release(const std::string& name, time_point granted_at);

  /// Leaves the lines in which no call waits, but only a pool between attempts.
  void end_unattended_waits();

  void close();

private:
  struct wait {
    lines::position_ptr at;
    /// The last request, for its intervals.
    acquire_request wanted;
    bool is_first = true;
    /// Those who wait behind it or for readers, as far as it knows.
    bool holds_others_up = false;
    std::size_t waiters = 0;
    /// From this time it keeps a record even if nobody else waits.
    time_point join_at = time_point::max();
    /// The wait ends by itself then, unless its caller comes back.
    time_point until = time_point::max();
  };

  struct use {
    time_point released;
    time_point look_at;
  };

  bool takes_part(const acquire_request& request) const;

  /// What is known of a name that was released a moment ago; else null.
  use* last_use(const std::string& name);

  /// Opens or extends the wait for the request's name.
  wait& wait_for(const acquire_request& request);

  /// Whether the name had another holder at the last refusal.
  bool has_changed_hands(const std::string& name, std::int64_t number);

  /// Lets a standby join if it is losing to locks, and not to runs of its unit.
  task<> join_behind_locks(acquire_request request);

  void on_list(const std::string& name, const backend::listing& got);

  /// Lets the callers poll as if there were no line.
  void on_failure(const std::string& name, ec code);

  lease_impl::base* self_;
  record_calls& calls_;
  lines& lines_;
  const on_look tell_;
  std::unordered_map<std::string, wait> waits_;
  /// The names released in the present period and in the one before.
  std::array<std::unordered_map<std::string, use>, 2> uses_;
  /// The token that has last refused a bare acquire or a standby.
  std::unordered_map<std::string, std::int64_t> refused_by_;
  time_point period_end_;
  /// The name of the last check for locks, and when the next may follow.
  std::string checked_;
  time_point next_check_;
  time_point next_look_;
  /// The store has refused the line for good, so it is not tried until then.
  time_point unusable_until_;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/flow_limit.hpp"
#include "leasehold/backend/store_requests.hpp"
#include "leasehold/lease_options.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/protocol/alarms.hpp"
#include "leasehold/renewal/overruns.hpp"

#include <memory>
#include <queue>
#include <string>
#include <unordered_map>
#include <vector>

namespace leasehold::internal {

/// Keeps every lease of one LEASE alive with one timer and, for all leases due
/// at about the same time, one request.
///
/// For each lease it watches two points: when to renew next, and where the
/// window ends. The second does not depend on the first: a request that hangs
/// cannot hold a window open. Of a lease that is not managed it watches the
/// window only, unless a large state of that lease waits.
///
/// On a loss, in this order: the window is marked (readable by every thread at
/// once), then the HOLD is ended with the cause, which also tells the LEASE.
/// Nobody else ends a HOLD for a loss, so each is ended and reported once.
class renewal : public renewal_impl::base {
public:
  renewal(caf::actor_config& cfg, backend_actor store, caf::actor_addr lease,
          lease_options options);

  const char* name() const override;

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  using time_point = caf::actor_clock::time_point;

  /// Names a lease: the ID of its HOLD. Units may share a fencing token.
  using lease_id = caf::actor_id;

  /// What went wrong since the last confirmation.
  struct trouble {
    std::string last_error;
    int failures = 0;
    bool warned = false;
  };

  struct entry {
    /// Has no HOLD if the entry exists only for a waiting state.
    keep held;
    /// When the next attempt is due.
    time_point due;
    /// Of the attempt that is due or on its way, from 1.
    int attempt = 1;
    bool in_flight = false;
    bool has_waiting_state = false;
    /// The HOLD is a stake_hold.
    bool has_beacon = false;
    /// Null while all is well.
    std::unique_ptr<trouble> bad;

    /// Neither a HOLD nor a waiting state needs the entry any more.
    bool is_needless() const noexcept {
      return !held.hold && !has_waiting_state;
    }

    trouble& troubled() {
      return *(bad ? bad : bad = std::make_unique<trouble>());
    }

    bool is_renewed() const noexcept {
      return held.managed || has_waiting_state;
    }

    time_point next_attempt() const noexcept {
      return is_renewed() && !in_flight ? due : time_point::max();
    }
  };

  /// The end of a lease's window when its attempt became due, and the lease.
  using urgency = std::pair<window_time, lease_id>;

  /// Ends, but only after the handlers that are running: their windows still
  /// close.
  void wind_down(caf::error reason);

  void start(lease_id id, keep& what);

  void on_state_wait(state_wait& news);

  /// The time from sending one renewal until the next. It is up to a fifth
  /// shorter than `terms.renew` if the store's calls may be so slow that the
  /// answer, or a second attempt, would come after commands have been stopped.
  duration interval(const lease_terms& terms) const;

  /// The wait before the first renewal. Its interval counts from when the
  /// window began: a grant that was long on its way, or that is kept late, must
  /// not run out before its first renewal.
  duration first_wait(const keep& what) const;

  void look();

  /// How often to look at both clocks.
  duration pulse() const;

  /// The clock of actors stands still while the machine is suspended, windows
  /// go on. So all that was set before comes too late, and is set anew.
  void notice_suspend();

  /// The early warning, if it is due.
  void warn_if_low(entry& x);

  void report(const keep& subject, const event_view& what) const;

  /// Sends as many of `due_` as the flow allows.
  void send_due();

  void settle(lease_id id, window_time sent, time_point began,
              const backend::outcome& got);

  /// Stops renewing; with a cause, the LEASE met a refusal that says so.
  void forget(const drop_hold& what);

  /// Ends a lease because `invariant` does not hold for it.
  void give_up(lease_id id, std::string_view invariant);

  /// Gives up the leases that no alarm would bring back to mind.
  void check_alarms();

  /// Removes an entry and, if it has a HOLD, reports the loss.
  void end(lease_id id, ec cause, ec also = ec::none);

  /// Sets the alarm of an entry to whatever comes first.
  void arm(lease_id id, const entry& x);

  /// Whether nobody but this actor and the LEASE itself can reach the LEASE or
  /// find out if one of its leases is still held.
  bool is_abandoned() const;

  store_requests store_;
  caf::actor_addr lease_;
  /// Keeps the LEASE alive while it holds leases, until they are abandoned.
  caf::strong_actor_ptr busy_lease_;
  lease_options options_;
  /// See store_facts.
  duration slowest_call_;
  std::unordered_map<lease_id, entry> entries_;
  /// The attempts that wait their turn; they count as in flight. The window
  /// that ends first is on top.
  std::priority_queue<urgency, std::vector<urgency>, std::greater<>> due_;
  flow_limit flow_;
  /// 0 is the next look at both clocks.
  alarms<lease_id> alarms_;
  overruns overruns_{this};
  /// Keeps this actor alive while it winds down.
  caf::strong_actor_ptr ending_self_;
  /// At the last look.
  time_point seen_;
  window_time seen_window_{0};
};

} // namespace leasehold::internal

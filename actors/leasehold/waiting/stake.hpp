// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/outbox/record_calls.hpp"
#include "leasehold/waiting/whose_turn.hpp"

namespace leasehold::internal {

/// The end of an attempt to become a reader.
struct stake_verdict {
  bool admits() const noexcept {
    return why.code == ec::none;
  }

  /// No failure if the reader may work; `lease_held` if it has to wait.
  failure why{};
  /// Readers are just opening or closing the lock, so the wait may be short.
  bool is_changing = false;
  /// The token that is in the way, and the time that it has left.
  std::int64_t number = 0;
  duration left = max_duration;
  /// The store does not let this process renew that token.
  bool is_barred = false;
};

/// The part that one process has in a shared lock, from its first attempt to
/// the deletion of its beacon. This is the protocol of ADR 99, which
/// tests/model/shared_lock.pml checks.
///
/// All readers keep the lock's own record held under one token. Each process
/// also holds a beacon, and the token is released only when no beacon is left.
/// In any doubt the token is left to lapse. The holders of places are readers
/// of their name in this sense, and a single place is one that nobody joins.
///
/// Whoever awaits one of its tasks must own the stake meanwhile.
class stake : public std::enable_shared_from_this<stake> {
public:
  /// `calls` must outlive all calls of this object.
  stake(record_calls& calls, line_claim wanted, lease_terms_ptr own_terms);

  /// Makes the one attempt of this object, after the list `before` of the
  /// beacons. It does not join the token `barred`. An attempt that fails leaves
  /// again before it returns.
  ///
  /// With `outlasts_outages`, each step is repeated for a ttl, since a new
  /// attempt would find the token of this one in its way.
  task<stake_verdict> enter(const backend::listing& before, std::int64_t barred,
                            bool outlasts_outages);

  /// Decides whether a further reader of this process may work.
  task<stake_verdict> admit();

  /// Renews the token and the beacon. Callers that come while a renewal is in
  /// flight get the next one together.
  awaited<fallible<>> confirm();

  /// Deletes the beacon, and releases the token if that was the last. It fails
  /// with `fenced` if the token was gone already.
  task<fallible<>> leave();

  /// Deletes only the beacon, since the readers of a lost stake may still work.
  task<fallible<>> drop_beacon();

  /// Says that nobody wants the stake any more, so an attempt turns back. From
  /// now on, `repeats` decides whether a call is repeated in an outage.
  void abandon(consent repeats) {
    if_abandoned_ = std::move(repeats);
  }

  /// The token of the lock's own record. Its holder has opened the lock.
  token lock;
  /// Empty for a single place.
  token beacon;
  /// Ends before the token or the beacon does.
  lease_window_ptr window;
  const lease_terms_ptr terms;
  const line_claim claim;

private:
  bool is_abandoned() const noexcept {
    return if_abandoned_ != nullptr;
  }

  /// Repeats a call for as long as an acquire in doubt would be repeated, or as
  /// `abandon` has said.
  patience usual_patience() const;

  backend::operation new_beacon(fleet::beacon_kind kind, duration ttl) const;

  /// The window of the grant that is the first outcome of `got`.
  lease_window_ptr window_of(const record_calls::answer& got) const;

  stake_verdict changing() const;

  /// Takes the token of the holder that has refused this process, unless it is
  /// not one to join.
  stake_verdict join(const backend::outcome& refusal,
                     const backend::listing& before, std::int64_t barred);

  /// The steps of `enter` once the token is known.
  task<stake_verdict> secure(bool has_met_outage, patience how);

  stake_verdict verdict_on_renewal(const fallible<>& renewed) const;

  task<fallible<>> renew(patience how);

  /// Makes one renewal for all who wait in `confirm`.
  static task<> renew_for_all(std::shared_ptr<stake> self);

  /// The steps of `leave` for a process that may be the last. `ops` go into the
  /// same request as its closing beacon.
  task<fallible<>> close_lock(duration lock_left,
                              std::vector<backend::operation> ops);

  record_calls& calls_;
  const std::string& name_ = claim.name;
  consent if_abandoned_;
  bool is_opener_ = false;
  bool is_renewing_ = false;
  /// Those who wait in `confirm` for the next renewal.
  std::vector<std::function<void(const fallible<>&)>> unconfirmed_;
  /// The exit that the lock's record gets back; `none` deletes the record.
  exit_mode exit_ = exit_mode::none;
};

using stake_ptr = std::shared_ptr<stake>;

} // namespace leasehold::internal

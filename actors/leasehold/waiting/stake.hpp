// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/outbox/record_calls.hpp"
#include "leasehold/waiting/whose_turn.hpp"

namespace leasehold::internal {

/// The end of an attempt to get a share of a lock.
struct entry_verdict {
  /// No error if the reader may work; `lease_held` if it has to wait.
  caf::error why;
  /// Readers are just opening or closing the lock, so the wait may be short.
  bool is_changing = false;
  /// The holder and the token that are in the way, and the time that they have
  /// left.
  std::string holder_id{};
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
class stake : public std::enable_shared_from_this<stake> {
public:
  using on_verdict = std::function<void(const entry_verdict&)>;
  using on_end = std::function<void(const caf::error&)>;

  /// `calls` must outlive all calls of this object.
  stake(record_calls& calls, line_claim wanted, lease_terms_ptr own_terms);

  /// Makes the one attempt of this object, after the list `before` of the
  /// beacons. It does not join the token `barred`. An attempt that fails has
  /// left again when `then` is called.
  void enter(const backend::listing& before, std::int64_t barred,
             on_verdict then);

  /// Decides whether a further reader of this process may work.
  void admit(on_verdict then);

  /// Renews the token and the beacon. Calls that overlap share a request.
  void confirm(on_end then);

  /// Deletes the beacon, and releases the token if it was the last. The error
  /// is `fenced` if the token was gone already. `then` must not own this
  /// object.
  void leave(on_end then);

  /// Deletes the beacon alone, since the readers of a lost share may still
  /// work.
  void drop_beacon(const on_end& then);

  /// Says that nobody wants the share any more, so an attempt turns back. From
  /// now on, `repeats` decides whether a call is repeated in an outage.
  void abandon(record_calls::patience repeats);

  /// The token of the lock's own record. Its holder has opened the lock.
  token lock;
  /// Empty for a single place.
  token beacon;
  /// Ends before the token or the beacon does.
  lease_window_ptr window;
  const lease_terms_ptr terms;
  /// The caller waits out outages, so each step of entering is repeated for a
  /// ttl. A new attempt would find the token of this one in its way.
  bool outlasts_outages = false;
  const line_claim claim;

private:
  /// Binds a step to this object, and keeps the object alive until then.
  template <class... Ts, class... Us>
  auto next(void (stake::*step)(Ts...), Us... bound) {
    return std::bind_front(step, shared_from_this(), std::move(bound)...);
  }

  /// Repeats a call for as long as an acquire in doubt would be repeated, or as
  /// `abandon` has said.
  record_calls::patience patience();

  backend::operation new_beacon(fleet::beacon_kind kind, duration ttl) const;

  entry_verdict changing() const;

  // -- the steps of entering, in order ----------------------------------------

  void write_beacon(std::int64_t barred, const backend::listing& before,
                    record_calls::outcomes& got, window_time sent);

  /// The window of a grant that was sent at that time.
  lease_window_ptr window_of(const backend::outcome& got,
                             window_time sent) const;

  void look_for_closing(const backend::operation& op,
                        record_calls::outcomes& got, window_time sent);

  void renew_both(backend::listing& got);

  void conclude_entry(const caf::error& why);

  /// Leaves, and then reports the verdict.
  void turn_back(entry_verdict why);

  void send_confirmation(std::vector<on_end> callers);

  // -- the steps of leaving, in order -----------------------------------------

  void delete_beacon(record_calls::outcomes& found, window_time);

  void look_for_readers(duration lock_left, const caf::error& why);

  /// Deletes the beacons `also` in the same request.
  void write_closing_beacon(duration lock_left,
                            std::vector<backend::operation> also);

  void look_again(const backend::operation& op, record_calls::outcomes& got,
                  window_time);

  void release_lock(std::int64_t closing_since_us, backend::listing& got);

  void delete_closing_beacon(const caf::error& why);

  void end(const caf::error& why);

  record_calls& calls_;
  const std::string& name_ = claim.name;
  record_calls::patience patience_;
  on_verdict on_verdict_;
  on_end on_left_;
  bool is_opener_ = false;
  bool has_met_outage_ = false;
  /// Those who wait for the confirmation after the one in flight. That call
  /// owns them, because they may own this object.
  std::weak_ptr<std::vector<on_end>> unconfirmed_;
  token closing_beacon_;
  /// The exit that the lock's record gets back; `none` deletes the record.
  exit_mode exit_ = exit_mode::none;
};

} // namespace leasehold::internal

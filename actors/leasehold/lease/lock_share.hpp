// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/line_records.hpp"
#include "leasehold/lease/share_calls.hpp"

namespace leasehold::internal {

/// The end of an attempt to get a share of a lock.
struct share_verdict {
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
/// the deletion of its mark. This is the protocol of ADR 99, which
/// tests/model/shared_lock.pml checks.
///
/// All readers keep the lock's own record held under one token. Each process
/// also holds a mark, and the token is released only when no mark is left. In
/// any doubt the token is left to lapse. The holders of places are readers of
/// their name in this sense, and a single place is one that nobody joins.
class lock_share : public std::enable_shared_from_this<lock_share> {
public:
  using on_verdict = std::function<void(const share_verdict&)>;
  using on_end = std::function<void(const caf::error&)>;

  /// `calls` must outlive all calls of this object.
  lock_share(share_calls& calls, fleet::line_claim wanted,
             lease_terms_ptr own_terms);

  /// Makes the one attempt of this object, after the list `before` of the
  /// marks. It does not join the token `barred`. An attempt that fails has left
  /// again when `then` is called.
  void enter(const backend::listing& before, std::int64_t barred,
             on_verdict then);

  /// Decides whether a further reader of this process may work.
  void admit(on_verdict then);

  /// Renews the token and the mark. Calls that overlap share a request.
  void confirm(on_end then);

  /// Deletes the mark, and releases the token if it was the last. The error is
  /// `fenced` if the token was gone already. `then` must not own this object.
  void leave(on_end then);

  /// Deletes the mark alone, since the readers of a lost share may still work.
  void drop_mark(const on_end& then);

  /// Says that nobody wants the share any more, so an attempt turns back. From
  /// now on, `repeats` decides whether a call is repeated in an outage.
  void abandon(share_calls::patience repeats);

  /// The token of the lock's own record. Its holder has opened the lock.
  token lock;
  /// Empty for a single place.
  token mark;
  /// Ends before the token or the mark does.
  lease_window_ptr window;
  const lease_terms_ptr terms;
  /// The caller waits out outages, so each step of entering is repeated for a
  /// ttl. A new attempt would find the token of this one in its way.
  bool outlasts_outages = false;
  const fleet::line_claim claim;

private:
  /// Binds a step to this object, and keeps the object alive until then.
  template <class... Ts, class... Us>
  auto next(void (lock_share::*step)(Ts...), Us... bound) {
    return std::bind_front(step, shared_from_this(), std::move(bound)...);
  }

  /// Repeats a call for as long as an acquire in doubt would be repeated, or as
  /// `abandon` has said.
  share_calls::patience patience();

  backend::operation new_mark(fleet::mark_kind kind, duration ttl) const;

  share_verdict changing() const;

  // -- the steps of entering, in order ----------------------------------------

  void write_mark(std::int64_t barred, const backend::listing& before,
                  share_calls::outcomes& got, window_time sent);

  /// The window of a grant that was sent at that time.
  lease_window_ptr window_of(const backend::outcome& got,
                             window_time sent) const;

  void look_for_closing(const backend::operation& op,
                        share_calls::outcomes& got, window_time sent);

  void renew_both(backend::listing& got);

  void conclude_entry(const caf::error& why);

  /// Leaves, and then reports the verdict.
  void turn_back(share_verdict why);

  void send_confirmation(std::vector<on_end> callers);

  // -- the steps of leaving, in order -----------------------------------------

  void delete_mark(share_calls::outcomes& found, window_time);

  void look_for_readers(duration lock_left, const caf::error& why);

  /// Deletes the marks `also` in the same request.
  void write_closing_mark(duration lock_left,
                          std::vector<backend::operation> also);

  void look_again(const backend::operation& op, share_calls::outcomes& got,
                  window_time);

  void release_lock(std::int64_t closing_since_us, backend::listing& got);

  void delete_closing_mark(const caf::error& why);

  void end(const caf::error& why);

  share_calls& calls_;
  const std::string& name_ = claim.name;
  share_calls::patience patience_;
  on_verdict on_verdict_;
  on_end on_left_;
  bool is_opener_ = false;
  bool has_met_outage_ = false;
  /// Those who wait for the confirmation after the one in flight. That call
  /// owns them, because they may own this object.
  std::weak_ptr<std::vector<on_end>> unconfirmed_;
  token closing_mark_;
  /// The exit that the lock's record gets back; `none` deletes the record.
  exit_mode exit_ = exit_mode::none;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/lease/interim_renewals.hpp"
#include "leasehold/lease/pending_releases.hpp"

#include <set>
#include <unordered_map>

namespace leasehold::internal {

/// The part of a LEASE that lets work outlast what its lease outlasts: it sends
/// a call again, unchanged, while the store is away and the window lasts.
///
/// All calls share one timer. Each round tries only a few, and the first answer
/// brings on the rest. A large state may have to wait for its turn after
/// the renewals of its run have ended, so its lease is renewed here meanwhile.
class repeater {
public:
  struct attempt {
    send_time sent;
    /// If not, the call was given up, or a later one has done its work.
    bool was_sent = true;
    bool is_last = true;
  };

  using on_attempt = std::function<void(backend::outcome&, const attempt&)>;

  /// All arguments must outlive it.
  repeater(lease_impl::base* self, outbox& out, pending_releases& releases,
           const lease_options& options);

  /// `then` hears of each attempt. A release or a forget replaces an earlier
  /// one, and with `repeats` it follows the checkpoints of its lease.
  void submit(backend::operation op, lease_window_ptr window,
              const lease_terms_ptr& terms, repeats_ptr repeats,
              on_attempt then);

  /// Sends a paused release or forget of this unit now.
  void hurry_release(const std::string& work_id);

  /// Gives up the calls of the leases that `is_hit` selects.
  void give_up(const std::function<bool(const lease_window_ptr&)>& is_hit);

  void on_wake();

  /// Answers all calls. The outbox must be closed.
  void close();

private:
  using time_point = caf::actor_clock::time_point;
  using serial = std::uint64_t;

  struct call {
    backend::operation op;
    lease_window_ptr window;
    lease_terms_ptr terms;
    repeats_ptr repeats;
    on_attempt then;
    /// Renewals may keep the window open while this call fails each time.
    time_point until;
    /// Null before the first failure.
    std::unique_ptr<backend::outcome> failure{};
    /// An attempt may have taken effect.
    bool is_in_doubt = false;
  };

  /// The calls of one lease whose order matters.
  struct writes {
    std::set<serial> checkpoints;
    /// Its release or forget, or 0.
    serial end = 0;
  };

  bool may_repeat(const call& x) const;

  bool follows_checkpoints(const call& x) const;

  void send(serial id);

  /// The lease of a checkpoint was renewed.
  void prolong(call& x, const send_time& sent);

  /// A repeated release is fenced also if its first attempt took effect, and a
  /// successor came in between. The history tells which it was.
  void explain_fence(serial id, backend::outcome got, const send_time& sent);

  void on_outcome(serial id, backend::outcome& got, const send_time& sent);

  /// Confirms the paused checkpoints that `id` has overwritten.
  void confirm_earlier(serial id, const backend::outcome& got,
                       const send_time& sent);

  void finish(serial id, backend::outcome got, const attempt& how);

  void pause(serial id);

  void plan_round();

  /// Ends the paused calls that may not go on, and sends up to `most` others.
  void resume(std::size_t most);

  lease_impl::base* self_;
  outbox& outbox_;
  pending_releases& releases_;
  const lease_options& options_;
  std::unordered_map<serial, call> calls_;
  std::unordered_map<lease_window_ptr, writes> writes_;
  /// The calls that are not in flight.
  std::set<serial> paused_;
  /// The releases and forgets that have failed, by work ID.
  std::unordered_map<std::string, serial> failed_ends_;
  serial last_serial_ = 0;
  /// Rounds take the paused calls in turn, from here on.
  serial next_turn_ = 0;
  bool has_backlog_ = false;
  int rounds_ = 0;
  alarms<int> round_;
  interim_renewals renewals_;
  /// Timers refer to the LEASE only weakly.
  caf::strong_actor_ptr keep_alive_;
};

} // namespace leasehold::internal

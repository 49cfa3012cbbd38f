// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/outbox/pending_releases.hpp"

#include <set>
#include <unordered_map>

namespace leasehold::internal {

/// The part of a LEASE that retries calls during an outage, so that work
/// survives any outage that its lease survives. It sends a call again,
/// unchanged, for as long as the lease is known to be held (its window).
///
/// All calls share one timer. Each time that it fires (a "round"), only a few
/// calls are retried, and the first answer from the store triggers the rest.
class repeater {
public:
  struct attempt {
    send_time sent;
    /// False if the call ends without a further attempt: it was given up, or a
    /// later checkpoint has overwritten it.
    bool was_sent = true;
    bool is_last = true;
  };

  using on_attempt = std::function<void(backend::outcome&, const attempt&)>;

  /// All arguments must outlive the repeater.
  repeater(lease_impl::base* self, outbox& out, pending_releases& releases,
           const lease_options& options);

  /// Sends `op`, and calls `then` after each attempt. A release or a forget (a
  /// deletion of the record) ends the retries of an earlier one for the same
  /// lease. If it has `repeats`, it is sent only after that lease's
  /// checkpoints.
  void submit(backend::operation op, lease_window_ptr window,
              const lease_terms_ptr& terms, repeats_ptr repeats,
              on_attempt then);

  /// Sends a release or forget of this unit at once, if one waits for a retry.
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
    /// When the retries end at the latest. The window is not enough as a limit,
    /// since renewals may keep it open while this call fails each time. It
    /// counts from when the first attempt has left the outbox.
    time_point until = time_point::max();
    /// Null before the first failure.
    std::unique_ptr<backend::outcome> failure{};
    /// An attempt may have taken effect.
    bool is_in_doubt = false;
  };

  /// The calls of one lease whose order matters.
  struct writes {
    std::set<serial> checkpoints;
    /// The ID of the lease's release or forget, or 0.
    serial end = 0;
  };

  bool may_repeat(const call& x) const;

  bool follows_checkpoints(const call& x) const;

  void send(serial id);

  /// Reads the history to learn why a repeated release was fenced. Either the
  /// lease was lost, or the first attempt took effect and a successor has
  /// acquired the lease since.
  void explain_fence(serial id, backend::outcome got, const send_time& sent);

  void on_outcome(serial id, backend::outcome& got, const send_time& sent);

  /// Confirms the earlier checkpoints that wait for a retry, since checkpoint
  /// `id` has overwritten them.
  void confirm_earlier(serial id, const backend::outcome& got,
                       const send_time& sent);

  void finish(serial id, backend::outcome got, const attempt& how);

  void pause(serial id);

  void plan_round();

  /// Ends the paused calls that may not be retried, and sends up to `most` of
  /// the others.
  void resume(std::size_t most);

  lease_impl::base* self_;
  outbox& outbox_;
  pending_releases& releases_;
  const lease_options& options_;
  std::unordered_map<serial, call> calls_;
  std::unordered_map<lease_window_ptr, writes> writes_;
  /// The calls that wait for their next attempt.
  std::set<serial> paused_;
  /// The releases and forgets that have failed, by work ID.
  std::unordered_map<std::string, serial> failed_ends_;
  serial last_serial_ = 0;
  /// The ID of the call with which the next round of retries begins, so that
  /// all paused calls get their turn.
  serial next_turn_ = 0;
  bool has_backlog_ = false;
  int rounds_ = 0;
  alarms<int> round_;
  /// Keeps the LEASE alive while calls are paused, because timers refer to it
  /// only weakly.
  caf::strong_actor_ptr keep_alive_;
};

} // namespace leasehold::internal

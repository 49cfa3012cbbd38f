// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/lease/state_fetcher.hpp"
#include "leasehold/outbox/outage_wait.hpp"
#include "leasehold/outbox/repeater.hpp"
#include "leasehold/protocol/alarms.hpp"
#include "leasehold/session/token_jump.hpp"
#include "leasehold/waiting/waiters.hpp"
#include "leasehold/waiting/writer_turns.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>

namespace leasehold::internal {

/// The part of a LEASE that handles each acquire_request until it is answered.
///
/// Callers that wait for the same work ID form a queue, of which only the first
/// asks the store: at its poll interval, when the lease expires, and when it is
/// reported free, unless it has to wait in the line of that name. An attempt
/// that is in flight at its call's timeout gets `overtime`. A grant that
/// arrives after its caller gave up or ended is given back. An attempt is "in
/// doubt" if its reply was lost, so that the store may have granted the lease.
class acquirer {
public:
  /// Turns a successful outcome into a held lease. Returns nothing if the reply
  /// came so late that the lease can no longer be safely used.
  using installer = std::function<std::optional<grant>(
    const token&, const lease_terms_ptr&, const acquire_request&,
    backend::outcome&, const send_time&)>;

  /// All that it gets by reference must outlive the acquirer.
  acquirer(lease_impl::base* self, outbox& out, repeater& again,
           pending_releases& releases, state_fetcher& states,
           record_calls& calls, lines& all, const lease_options& options,
           installer install);

  void start(grant_call wanted);

  void cancel(const cancel_acquire& request);

  /// The lease may be free: its first waiter tries at once.
  void on_free(const std::string& work_id);

  void on_notification(const freed& what);

  /// Called when this process sends a release, and when the store confirms it.
  void on_release(const std::string& work_id,
                  caf::actor_clock::time_point granted_at
                  = caf::actor_clock::time_point::min()) {
    turns_.on_release(work_id, granted_at);
  }

  /// Called when this process releases the lease. Lets the first waiter acquire
  /// it in the same store request, unless this process has passed the lease on
  /// within itself for longer than `local_turn`.
  void hand_off(const std::string& work_id);

  /// Called when a pool or a client ends.
  void end_unattended_waits() {
    turns_.end_unattended_waits();
  }

  void on_wake();

  /// Fails all calls with `cancelled`.
  void close();

  /// Call it after `close`. Calls `then` when each grant that was in flight or
  /// in doubt is being given back, or is no longer worth waiting for.
  void after_attempts(std::function<void()> then);

  /// The number of unanswered attempts.
  std::size_t remembered() const {
    return unanswered_.size();
  }

  /// Forgets the unanswered attempts whose grant, if there was one, has lapsed.
  void prune();

private:
  using time_point = caf::actor_clock::time_point;

  /// A call to acquire that is not answered yet.
  struct acquisition : grant_call {
    lease_terms_ptr terms;
    std::optional<time_point> deadline;
    time_point next_poll;
    /// The token and the ID of the holder that the call has last found, and
    /// when it first found them.
    std::pair<std::int64_t, std::string> holder;
    time_point holder_since;
    /// How many holders it has found.
    int holders = 0;
    /// A moving average of the time that its polls have taken.
    duration answer_time{0};
    bool in_flight = false;
    /// It waits for its turn in the line, and is listed in `in_line_`.
    bool is_in_line = false;
    /// The store has granted the lease, but left the large state out of its
    /// reply.
    bool lacks_state = false;
    /// While the grant waits for its state: the ID that the state_fetcher has
    /// given to the read of that state. Otherwise 0.
    state_fetcher::serial fetch = 0;
    /// The lease was reported free during the attempt, whose result may be
    /// stale.
    bool freed_meanwhile = false;
    /// The caller has cancelled. It still gets the grant if the attempt in
    /// flight succeeds and includes the state.
    bool cancelled = false;
    /// The timeout has passed, so the attempt in flight is the last.
    bool is_in_overtime = false;
    /// The attempt goes to the store together with this process's release of
    /// the same lease; see `hand_off`.
    bool local_handoff = false;
    /// Why the attempt leaves out `request.due`, the optional condition on when
    /// the lease may be acquired; `none` if it does not.
    ec due_ignored = ec::none;
    outage_wait outage;
  };

  /// The waiters for one work ID. IDs increase, so they are in arrival order.
  struct wait_queue {
    std::set<std::uint64_t> ids;
    /// When this process last won the lease in competition with others.
    time_point turn_began = time_point::min();
  };

  /// An attempt that the store has not answered. `request` is its request ID,
  /// and `until` is when its grant, if there was one, lapses.
  struct unanswered {
    std::int64_t request = 0;
    time_point until{};
    duration ttl{0};
    /// The conditions of the acquire. A later caller may get the grant of any
    /// attempt with this request ID, so each attempt must carry them.
    backend::due_rule due{};
    bool skips_retired = false;
    bool is_run = true;
    /// Since when the store may have granted the lease without this process
    /// knowing. Set only for calls whose `repeats` is not `never`.
    std::optional<time_point> doubt_since{};
    /// The key in `debts_` that this attempt has to settle; or 0.
    std::uint64_t debt = 0;
  };

  /// Makes an attempt, now or when the line lets it.
  void attempt(std::uint64_t id);

  void attempt_now(std::uint64_t id);

  /// See writer_turns::on_look.
  void on_look(const std::string& work_id, const std::string& first_holder);

  /// Refuses a call that does not wait. The second code `busy` tells a pool
  /// that its unit stands in line, and should soon try again.
  void refuse_as_held(std::uint64_t id, std::string detail);

  void leave_line(const std::string& work_id);

  /// Plans the next attempt of a call that waits for the holder in `got`.
  void wait_behind(std::uint64_t id, const backend::outcome& got,
                   const send_time& sent);

  /// Sends an attempt for the acquisition `id`. An `id` of 0 means that no
  /// caller waits for the attempt, so any grant that it gets is given back.
  void submit(std::uint64_t id, const std::string& work_id,
              unanswered attempted, bool resolves_doubt);

  /// Reads the state that the store has left out of a grant. Calls `then` once
  /// the state is there, or the grant is no longer wanted.
  void fetch_state(std::uint64_t id, const std::string& work_id,
                   backend::outcome& got, const send_time& sent,
                   outbox::on_outcome then);

  /// Repeats the attempts in doubt that no caller has retried, in order to give
  /// back any grant that they got.
  void resolve_doubtful_attempts();

  void schedule_doubt_check();

  void end_if_settled();

  void on_attempt(std::uint64_t id, const std::string& work_id,
                  unanswered attempted, backend::outcome& got,
                  const send_time& sent);

  /// Repeats an attempt without its optional condition `request.due` if the
  /// store cannot apply that condition. Returns whether it has done so.
  bool retries_without_rule(std::uint64_t id, const backend::outcome& got);

  /// Schedules another attempt and returns true if the call waits out this
  /// failure of the store.
  bool waits_out(std::uint64_t id, const backend::outcome& got,
                 const send_time& sent);

  /// Gives back a grant that nobody wants, and then confirms the cancellation
  /// of the call `id`, if that still waits.
  void give_back(backend::operation op, const unanswered& attempted,
                 std::uint64_t id = 0);

  void on_deadline(std::uint64_t id, acquisition& x);

  void time_out(std::uint64_t id);

  /// Refuses a call. If the store may yet grant it the lease, that grant counts
  /// as a pending release for at most `limit`.
  void abandon(std::uint64_t id, caf::error why, duration limit);

  void settle_debt(std::uint64_t id);

  void refuse(std::uint64_t id, caf::error why);

  /// Removes an acquisition; the next waiter in its queue, if any, takes over.
  acquisition take(std::uint64_t id);

  bool is_first(std::uint64_t id, const acquisition& x);

  /// When to poll next for a lease that somebody holds for the time `left`.
  time_point next_poll_time(const acquire_request& request, duration left);

  /// Brings the next poll forward while the holder is new to the call.
  void poll_sooner(acquisition& x, bool has_record, const send_time& sent);

  void arm(std::uint64_t id, const acquisition& x);

  lease_impl::base* self_;
  outbox& outbox_;
  repeater& repeater_;
  pending_releases& releases_;
  state_fetcher& states_;
  lines& lines_;
  const lease_options& options_;
  installer install_;
  lease_terms_ptr terms_;
  std::unordered_map<std::uint64_t, acquisition> acquisitions_;
  std::unordered_map<std::string, wait_queue> queues_;
  std::set<std::pair<std::string, std::uint64_t>> in_line_;
  jump_watch jumps_;
  writer_turns turns_;
  /// Maps the ticket of a request to the ID of its acquisition, for `cancel`.
  std::unordered_multimap<std::uint64_t, std::uint64_t> tickets_;
  /// Scheduled poll times, which waiters with a `spread` may join.
  std::set<time_point> shared_polls_;
  /// Attempts with an unknown outcome. The next attempt for the work ID reuses
  /// the request ID, which recovers a grant whose reply was lost.
  std::unordered_map<std::string, unanswered> unanswered_;
  /// For each abandoned call that may still get a grant, the window that stands
  /// for it among the pending releases.
  std::unordered_map<std::uint64_t, lease_window_ptr> debts_;
  /// The error with which the store refused an optional `due` condition, and
  /// until when such conditions are therefore left out.
  ec no_rules_ = ec::none;
  time_point no_rules_until_;
  std::size_t in_flight_ = 0;
  std::function<void()> after_attempts_;
  /// The time until which an ending LEASE waits for attempts in flight or in
  /// doubt.
  time_point settle_by_;
  std::uint64_t last_id_ = 0;
  /// The deadlines of acquisitions and debts by ID. Key 0 is for
  /// `resolve_doubtful_attempts`.
  alarms<std::uint64_t> alarms_;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/flow_limit.hpp"
#include "leasehold/backend/store_requests.hpp"
#include "leasehold/event_stream.hpp"
#include "leasehold/lease_options.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/protocol/alarms.hpp"

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <unordered_map>
#include <vector>

namespace leasehold::internal {

using lease_impl = lease_actor::extend_with<actor_with<
  // From the LEASE itself: `flush` makes it send the operations in the outbox,
  // and `wake` says that a deadline has come.
  caf::result<void>(flush), caf::result<void>(wake),
  // From BACKEND: other processes have released leases.
  caf::result<void>(freed),
  // From an actor or a client that ends, and waits for its releases.
  caf::result<confirmation>(await_releases),
  // From a LOCK or a SLOT that is a reader of a shared lock.
  caf::result<grant>(reader_request)>>;

/// When an operation was sent, on the clock that times leases (`window`) and on
/// CAF's clock (`actor`).
struct send_time {
  window_time window;
  caf::actor_clock::time_point actor;
};

/// Collects the store operations of a LEASE. All that the LEASE submits during
/// one pass over its mailbox go to the store as one request for each session,
/// so that no session's answers wait for another's. Calls with a token are sent
/// as soon as there are `statement_rows` of them, so that the store works while
/// more arrive.
///
/// Operations beyond the flow_limit queue here, for as long as the store
/// answers. Calls with a token may overtake acquires, and the large states of
/// other work IDs. Otherwise the order is kept.
class outbox {
public:
  using on_outcome = std::function<void(backend::outcome&, const send_time&)>;

  outbox(lease_impl::base* self, backend_actor store,
         const lease_options& options);

  const backend_actor& store() const noexcept {
    return requests_.store();
  }

  /// `then` is called once, even if the store does not answer; but never after
  /// `close`.
  void submit(backend::operation op, on_outcome then);

  /// Writes `note` into the history entry of the run that has `tok`. After an
  /// outage, the note is sent again once the store has answered another call.
  /// `then` gets the outcome of the first attempt. With a `ttl`, that attempt
  /// may also renew the lease; its outcome then has an expiry.
  void annotate(const token& tok, const run_note& note, on_outcome then = {},
                std::string ledger = {}, duration ttl = {});

  /// Queues a note without a first attempt, for use while the store is known to
  /// be down.
  void annotate_later(const token& tok, const run_note& note);

  /// Drops the note for `tok` that waits for a retry, if there is one.
  void forget_note(const token& tok);

  void on_flush();

  void on_wake();

  /// Fails all outstanding operations and drops the handle to the store.
  void close();

  bool is_closed() const noexcept {
    return is_closed_;
  }

  /// Whether large checkpoints wait for their turn.
  bool has_waiting_states() const noexcept {
    return !lanes_[states].queue.empty();
  }

  /// Tells the observer of `event`, with the outcome of its call as the result.
  void report(event_view event, const backend::outcome& got,
              const send_time& sent) const;

private:
  struct waiting {
    backend::operation op;
    on_outcome then;
    std::uint64_t order = 0;
  };

  struct lane {
    flow_limit flow;
    std::deque<waiting> queue{};
  };

  /// The queues of operations, by priority. No operation overtakes an older one
  /// from a lane with a higher priority (a lower value).
  enum lane_id : std::uint8_t { calls, states, acquires, lane_count };

  /// An amount of load for each lane, in the units of flow_limit.
  using loads = std::array<std::size_t, lane_count>;

  static lane_id lane_of(const backend::operation& op);

  void enqueue_operation(backend::operation op, on_outcome then);

  /// The lane whose first operation may join the request that is being built,
  /// or `lane_count` if there is none. `taken` is the request's load so far,
  /// and `token_calls` is the part of it that is not from acquires.
  lane_id next_lane(const loads& taken, std::size_t token_calls) const;

  /// Sends the next batch of queued operations. Returns false if none may be
  /// sent.
  bool send_request();

  void send_by_session(std::vector<backend::operation> ops,
                       std::vector<on_outcome> then);

  void send(std::vector<backend::operation> ops, std::vector<on_outcome> then);

  void on_reply(const std::vector<on_outcome>& then, store_reply& reply,
                const send_time& sent);

  /// Fails all operations that have not been sent.
  void fail_waiting(ec code, const std::string& detail);

  void send_note(backend::operation op, on_outcome then);

  void keep_note(backend::operation op);

  lease_impl::base* self_;
  const lease_options& options_;
  store_requests requests_;
  duration store_timeout_;
  std::array<lane, lane_count> lanes_;
  /// For each work ID whose large state is queued, the later operations on that
  /// work ID, which must wait behind it.
  std::unordered_map<std::string, std::vector<waiting>> followers_;
  std::uint64_t last_order_ = 0;
  bool expects_flush_ = false;
  bool is_closed_ = false;
  /// When the store last answered, or else when the wait for it began.
  caf::actor_clock::time_point last_progress_;
  std::map<lease_key, backend::operation> unsent_notes_;
  alarms<int> note_retry_;
};

} // namespace leasehold::internal

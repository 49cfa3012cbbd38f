// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/flow_limit.hpp"
#include "leasehold/backend/store_requests.hpp"
#include "leasehold/event_stream.hpp"
#include "leasehold/lease_options.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/protocol/alarms.hpp"

#include <deque>
#include <functional>
#include <map>
#include <vector>

namespace leasehold::internal {

using lease_impl = lease_actor::extend_with<typed_actor<
  // To itself: flush the outbox; an alarm is due.
  caf::result<void>(flush), caf::result<void>(wake),
  // From BACKEND: other processes have released leases.
  caf::result<void>(freed),
  // From those that stop.
  caf::result<confirmation>(await_releases)>>;

/// When an operation was sent, on both clocks.
struct send_time {
  window_time window;
  caf::actor_clock::time_point actor;
};

/// The store operations of a LEASE. All that it submits during one pass over
/// its mailbox go to the store as one request for each session, so that no
/// session's answers wait for another's. Calls with a token leave as soon as
/// they fill a statement, so that the store works while more arrive.
///
/// Operations beyond the flow_limit queue here, for as long as the store
/// answers. Calls with a token do not wait for acquires; nothing else changes
/// the order.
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

  /// Stores a note for the history. After an outage it is sent again, once the
  /// store has answered something else. `then` hears of the first attempt.
  void annotate(const token& tok, const run_note& note, on_outcome then = {});

  /// As `annotate` while the store is known to be down.
  void annotate_later(const token& tok, const run_note& note);

  /// Drops a note that has not been sent.
  void forget_note(const token& tok);

  void on_flush();

  void on_wake();

  /// Fails all outstanding operations and drops the handle to the store.
  void close();

  bool is_closed() const noexcept {
    return is_closed_;
  }

  /// An outcome as observers see it.
  result_info info_of(const backend::outcome& got, const send_time& sent) const;

private:
  struct waiting {
    backend::operation op;
    on_outcome then;
    std::uint64_t order = 0;
  };

  struct lane {
    explicit lane(duration store_timeout) : flow(store_timeout) {
      // nop
    }

    std::deque<waiting> queue;
    flow_limit flow;
  };

  /// Returns false if nothing may be sent.
  bool send_request();

  void send_by_session(std::vector<backend::operation> ops,
                       std::vector<on_outcome> then);

  void send(std::vector<backend::operation> ops, std::vector<on_outcome> then);

  void on_reply(const std::vector<on_outcome>& then, store_reply& reply,
                const send_time& sent);

  /// Answers all that has not been sent.
  void fail_waiting(ec code, const std::string& detail);

  void send_note(backend::operation op, on_outcome then);

  void keep_note(backend::operation op);

  lease_impl::base* self_;
  const window_clock* clock_;
  store_requests requests_;
  duration store_timeout_;
  lane acquires_;
  lane token_calls_;
  std::uint64_t last_order_ = 0;
  bool expects_flush_ = false;
  bool is_closed_ = false;
  /// When the store last answered, or else when the wait for it began.
  caf::actor_clock::time_point last_progress_;
  std::map<lease_key, backend::operation> unsent_notes_;
  alarms<int> note_retry_;
};

} // namespace leasehold::internal

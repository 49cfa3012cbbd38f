// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/batch_wait.hpp"
#include "leasehold/backend/slow_calls.hpp"
#include "leasehold/backend/store_requests.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/protocol/alarms.hpp"

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace leasehold::internal {

using backend_impl = backend_actor::extend_with<actor_with<
  // To itself: `flush` sends the queued requests to the store, and `wake` ends
  // the wait for a batch to fill, or looks for slow calls that have ended.
  caf::result<void>(flush), caf::result<void>(wake)>>;

class freed_hub;

/// The BACKEND actor, which makes the calls of one store session one at a time.
/// While the store works on one batch, requests queue up in the mailbox, and
/// together they make the next batch. So a lone request waits for nothing, and
/// many share an SQL statement. A request large enough to fill a statement
/// starts a new batch, so those before it are answered sooner. After a batch of
/// several calls, batch_wait may delay the next batch to let it fill.
///
///     request --> queue_ --(first one: flush to self)--> mailbox
///     request --> queue_                                    |
///     flush   <---------------------------------------------'
///        '--> store.execute(all of queue_) --> answers
///
/// This actor blocks while the store works, so it needs a thread of its own
/// unless the store never waits. A lone call may run on a lent thread. If the
/// store's calls may overlap, the next batch does not wait for a slow one.
class backend_serializer : public backend_impl::base,
                           public shares<const store_facts> {
public:
  backend_serializer(caf::actor_config& cfg,
                     std::shared_ptr<backend::store> store);

  const char* name() const override;

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  struct waiting {
    store_request request;
    caf::typed_response_promise<store_reply> promise;
    /// The request must not wait for a batch to fill: see batch_wait.
    bool is_urgent = false;
    bool was_put_last = false;
  };

  /// One call of the store.
  struct batch {
    std::vector<waiting> requests;
    /// The operations of all requests, and how many each has.
    std::vector<backend::operation> ops{};
    std::vector<std::size_t> counts{};
    caf::actor_clock::time_point began{};
  };

  /// Call it before a handler uses the store. On a lent thread it returns
  /// false, and this actor goes on at its own thread. There it first completes
  /// a call that the lent thread has left.
  bool is_at_home();

  /// Whether a lent thread may make the call for all that is queued.
  bool fits_lent_thread() const;

  bool is_late(actor_time not_after);

  /// Serves a list or a sweep. `call` passes its query to the store.
  template <class Result, class Request, class Call>
  caf::result<Result> query(const Request& request, Call call);

  /// Answers the slow calls that have ended, and plans a look at the others.
  void watch_slow_calls();

  /// Divides the requests between `queue_` and `held_`, so that the operations
  /// on each work ID keep their order.
  void hold_back();

  /// Moves the requests that only acquire to the end of the queue, if a release
  /// is queued too, and returns how many it moved. No request is moved twice.
  /// The callers that release will acquire next, and can then share a batch
  /// with the moved requests.
  std::size_t put_acquires_last();

  /// Takes the next batch from the queue, and fails the requests whose deadline
  /// has passed. The last `spared` requests stay in the queue.
  std::vector<waiting> take_batch(std::size_t spared);

  void plan_flush();

  void on_flush();

  void run_batch(std::size_t spared);

  void answer(batch& call, std::vector<backend::outcome> outcomes);

  std::vector<backend::outcome>
  execute(const std::vector<backend::operation>& ops);

  void undo_late_grants(const store_request& request, store_reply& reply);

  void subscribe(const watch_freed& request);

  std::shared_ptr<backend::store> store_;
  std::shared_ptr<freed_hub> hub_;
  /// Declared after `store_`, so that it is destroyed before the store.
  std::unique_ptr<backend::listener> listener_;
  std::deque<waiting> queue_;
  slow_calls slow_;
  /// The requests that must follow a slow call.
  std::deque<waiting> held_;
  /// See lent_call.
  std::optional<batch> left_;
  bool expects_flush_ = false;
  batch_wait wait_;
  alarms<int> alarm_;
  /// The request IDs of acquires that were granted after their deadline, and
  /// whose release was then not confirmed. That release may still take effect,
  /// so a repeat of such an acquire must not get the same grant back.
  std::set<std::int64_t> spent_requests_;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <vector>

namespace leasehold::internal {

using backend_impl = backend_actor::extend_with<typed_actor<
  // To itself: send the queued requests to the store.
  caf::result<void>(flush)>>;

class freed_hub;

/// Serializes one store session. While the store works on one batch, requests
/// queue up in the mailbox; all of them make the next batch. So a lone request
/// waits for nothing, and a thousand share a statement. A request that fills a
/// statement starts a new batch, so those before it are answered sooner.
///
///     request --> queue_ --(first one: flush to self)--> mailbox
///     request --> queue_                                    |
///     flush   <---------------------------------------------'
///        '--> store.execute(all of queue_) --> answers
///
/// Blocks while the store works: spawn it detached, except in tests.
class backend_serializer : public backend_impl::base {
public:
  /// With `unit`, see spawn_backend.
  backend_serializer(caf::actor_config& cfg, backend::store_ptr store,
                     caller_runs* unit = nullptr);

  const char* name() const override;

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  struct waiting {
    store_request request;
    caf::typed_response_promise<store_reply> promise;
    bool remote_sender = false;
  };

  bool is_late(actor_time not_after);

  /// If the queue has calls of one kind and then calls of another: the number
  /// of the latter requests, else 0. Their callers are probably a step ahead of
  /// the others, who can join them if they are answered first.
  std::size_t requests_ahead() const;

  /// Refuses the requests whose time is up, and leaves them out. The last
  /// `spared` ones stay in the queue.
  std::vector<waiting> take_batch(std::size_t spared);

  void run_batch();

  std::vector<backend::outcome>
  execute(const std::vector<backend::operation>& ops);

  void undo_late_grants(const store_request& request, store_reply& reply);

  void subscribe(const watch_freed& request);

  backend::store_ptr store_;
  caller_runs* unit_;
  std::shared_ptr<freed_hub> hub_;
  /// Ends before the store does.
  std::unique_ptr<backend::listener> listener_;
  std::deque<waiting> queue_;
  /// The request IDs of grants whose undo got no answer. The release may still
  /// take effect, so a retry must not recover such a grant.
  std::set<std::int64_t> spent_requests_;
};

} // namespace leasehold::internal

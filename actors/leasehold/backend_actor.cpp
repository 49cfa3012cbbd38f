// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend_actor.hpp"

#include "leasehold/internal/backend_serializer.hpp"
#include "leasehold/internal/router.hpp"
#include "leasehold/internal/run_end.hpp"
#include "leasehold/internal/store_requests.hpp"

#include <algorithm>
#include <exception>
#include <iterator>
#include <mutex>
#include <span>
#include <utility>

namespace leasehold {

namespace internal {

namespace {

template <class Result>
Result failed_with(ec code, std::string_view detail) {
  Result result;
  result.code = code;
  result.detail = detail;
  return result;
}

std::vector<backend::outcome> all_failed(std::size_t n, ec code,
                                         std::string_view detail) {
  return std::vector<backend::outcome>(
    n, failed_with<backend::outcome>(code, detail));
}

/// Moves `count` items from `next` on, all at once if these are all there are.
template <class T>
std::vector<T> take(std::vector<T>& all, std::size_t& next, std::size_t count) {
  if (count == all.size())
    return std::move(all);
  auto first = all.begin() + static_cast<std::ptrdiff_t>(next);
  next += count;
  return {
    std::make_move_iterator(first),
    std::make_move_iterator(all.begin() + static_cast<std::ptrdiff_t>(next))};
}

constexpr const char* threw_text = "the store threw an exception";

/// Stores promise not to throw; one that breaks that promise must not take the
/// actor, and with it every lease of the process, down.
template <class Result, class Call>
Result guarded(Call call) {
  try {
    return call();
  } catch (const std::exception&) {
    return failed_with<Result>(ec::unknown_outcome, threw_text);
  }
}

constexpr const char* late_text
  = "the store was busy and the call timed out before it started";

} // namespace

/// Forwards release notifications from a listener's thread to actors.
class freed_hub {
public:
  void add(const freed_sink& whom) {
    std::lock_guard guard{mtx_};
    all_.push_back(whom.address());
  }

  void tell(std::span<const std::string> work_ids) {
    std::lock_guard guard{mtx_};
    std::erase_if(all_, [&](const caf::actor_addr& addr) {
      auto whom = caf::actor_cast<freed_sink>(addr);
      if (!whom)
        return true;
      post_anon(whom, freed{{work_ids.begin(), work_ids.end()}});
      return false;
    });
    // The thread may outlive the actor system, but its logger must not.
    forget_system();
  }

private:
  std::mutex mtx_;
  /// Weak, so that a subscription does not keep its actor alive.
  std::vector<caf::actor_addr> all_;
};

backend_serializer::backend_serializer(caf::actor_config& cfg,
                                       backend::store_ptr store)
  : backend_impl::base(cfg), store_(std::move(store)) {
  // nop
}

const char* backend_serializer::name() const {
  return "leasehold.backend";
}

backend_serializer::behavior_type backend_serializer::make_behavior() {
  return {
    [this](store_request& request) -> caf::result<store_reply> {
      auto promise = make_response_promise<store_reply>();
      if (queue_.empty())
        post(this, flush{}).send(backend_impl{this});
      request.not_after = limit_here(this, request.not_after);
      queue_.push_back(
        {std::move(request), promise, is_remote(this, current_sender())});
      return promise;
    },
    [this](const list_request& request) -> caf::result<backend::listing> {
      if (is_late(limit_here(this, request.not_after)))
        return failed_with<backend::listing>(ec::deadline_exceeded, late_text);
      return guarded<backend::listing>(
        [&] { return store_->list(request.query); });
    },
    [this](const sweep_request& request) -> caf::result<backend::sweep_result> {
      if (is_late(limit_here(this, request.not_after)))
        return failed_with<backend::sweep_result>(ec::deadline_exceeded,
                                                  late_text);
      return guarded<backend::sweep_result>(
        [&] { return store_->sweep(request.query); });
    },
    [this](const watch_freed& request) { subscribe(request); },
    [this](const flush&) { run_queue(); },
  };
}

void backend_serializer::on_exit() {
  for (auto& item : queue_)
    item.promise.deliver(store_reply{all_failed(
      item.request.ops.size(), ec::unavailable, "the store was shut down")});
  queue_.clear();
  listener_.reset();
  store_.reset();
}

void backend_serializer::subscribe(const watch_freed& request) {
  if (!hub_) {
    hub_ = std::make_shared<freed_hub>();
    try {
      listener_ = store_->listen(
        [hub = hub_](std::span<const std::string> ids) { hub->tell(ids); });
    } catch (const std::exception&) {
      // For example, out of threads. Waiters still poll.
    }
  }
  hub_->add(request.whom);
}

bool backend_serializer::is_late(actor_time not_after) {
  return not_after != 0
         && clock().now().time_since_epoch()
              > std::chrono::nanoseconds{not_after};
}

void backend_serializer::run_queue() {
  auto batch = std::exchange(queue_, {});
  std::erase_if(batch, [this](waiting& item) {
    if (!is_late(item.request.not_after))
      return false;
    item.promise.deliver(store_reply{
      all_failed(item.request.ops.size(), ec::deadline_exceeded, late_text)});
    return true;
  });
  if (batch.empty())
    return;
  // The others make one batch; mostly it is one request, and nothing moves.
  std::vector<std::size_t> counts;
  auto ops = std::move(batch.front().request.ops);
  counts.push_back(ops.size());
  for (std::size_t i = 1; i < batch.size(); ++i) {
    auto& more = batch[i].request.ops;
    std::move(more.begin(), more.end(), std::back_inserter(ops));
    counts.push_back(more.size());
  }
  for (auto& op : ops)
    if (op.request != 0 && spent_requests_.contains(op.request))
      op.request = 0;
  auto outcomes = execute(ops);
  std::size_t next_op = 0;
  std::size_t next_outcome = 0;
  for (std::size_t i = 0; i < batch.size(); ++i) {
    auto& request = batch[i].request;
    request.ops = take(ops, next_op, counts[i]);
    store_reply reply{take(outcomes, next_outcome, counts[i])};
    if (is_late(request.not_after))
      undo_late_grants(request, reply);
    if (batch[i].from_afar)
      drop_reasons(reply);
    batch[i].promise.deliver(std::move(reply));
  }
}

std::vector<backend::outcome>
backend_serializer::execute(const std::vector<backend::operation>& ops) {
  if (ops.empty())
    return {};
  try {
    auto outcomes = store_->execute(ops);
    if (outcomes.size() == ops.size())
      return outcomes;
    return all_failed(ops.size(), ec::unknown_outcome,
                      "the store returned the wrong number of outcomes");
  } catch (const std::exception&) {
    return all_failed(ops.size(), ec::unknown_outcome, threw_text);
  }
}

void backend_serializer::undo_late_grants(const store_request& request,
                                          store_reply& reply) {
  std::vector<backend::operation> releases;
  std::vector<std::int64_t> requests;
  for (std::size_t i = 0; i < request.ops.size(); ++i) {
    auto& op = request.ops[i];
    auto& got = reply.outcomes[i];
    if (op.kind != backend::op_kind::acquire || !got.ok())
      continue;
    auto tok = token_access::make(op.work_id, op.holder_id, got.number,
                                  got.expires_us);
    releases.push_back(undo(tok, got.previous.exit));
    requests.push_back(op.request);
    got = failed_with<backend::outcome>(ec::deadline_exceeded,
                                        "the lease was granted after the call "
                                        "had timed out and was released again");
  }
  auto ends = execute(releases);
  for (std::size_t i = 0; i < ends.size(); ++i)
    if (!is_released(ends[i].code))
      spent_requests_.insert(requests[i]);
}

} // namespace internal

backend_actor spawn_backend(caf::actor_system& sys, backend::store_ptr store) {
  if (!store->may_wait())
    return sys.spawn<internal::backend_serializer>(std::move(store));
  return sys.spawn<internal::backend_serializer, caf::detached>(
    std::move(store));
}

backend_actor spawn_backends(caf::actor_system& sys,
                             const session_factory& factory,
                             std::size_t sessions) {
  std::vector<backend_actor> workers;
  for (std::size_t i = 0; i < std::max<std::size_t>(sessions, 1); ++i)
    workers.push_back(spawn_backend(sys, factory()));
  return sys.spawn<internal::router>(std::move(workers),
                                     spawn_backend(sys, factory()),
                                     spawn_backend(sys, factory()));
}

} // namespace leasehold

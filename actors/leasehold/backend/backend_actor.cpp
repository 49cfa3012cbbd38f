// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend_actor.hpp"

#include "leasehold/backend/backend_serializer.hpp"
#include "leasehold/backend/failed_with.hpp"
#include "leasehold/backend/flow_limit.hpp"
#include "leasehold/backend/router.hpp"
#include "leasehold/backend/store_requests.hpp"
#include "leasehold/compat/placement.hpp"
#include "leasehold/protocol/run_end.hpp"

#include <algorithm>
#include <exception>
#include <iterator>
#include <mutex>
#include <optional>
#include <span>
#include <utility>

namespace leasehold {

namespace internal {

namespace {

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

/// Whether a session had better run the receivers of these replies than go on:
/// their next calls then fill one statement instead of three. A full statement
/// has nothing to gain, and nobody follows up on a round of renewals.
bool gains_by_waiting(const std::vector<backend::operation>& ops) {
  auto is_call = [](auto& op) { return op.kind != backend::op_kind::renew; };
  return ops.size() == 1
         || (ops.size() < statement_rows && std::ranges::any_of(ops, is_call));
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
                                       backend::store_ptr store,
                                       caller_runs* unit)
  : backend_impl::base(cfg), store_(std::move(store)), unit_(unit) {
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
    [this](const flush&) {
      run_batch();
      if (!queue_.empty())
        post(this, flush{}).send(backend_impl{this});
    },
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

std::size_t backend_serializer::requests_ahead() const {
  // Fewer are no crowd, and on most stores share one commit as they are.
  constexpr std::size_t least = 8;
  std::size_t total = 0;
  std::size_t result = 0;
  std::optional<backend::op_kind> kind;
  for (std::size_t i = 0; i < queue_.size(); ++i)
    for (auto& op : queue_[i].request.ops) {
      auto differs = std::exchange(kind, op.kind).value_or(op.kind) != op.kind;
      auto is_first = &op == queue_[i].request.ops.data();
      if (++total >= statement_rows || op.kind == backend::op_kind::renew
          || (differs && (result > 0 || !is_first)))
        return 0;
      if (differs)
        result = queue_.size() - i;
    }
  return total >= least ? result : 0;
}

std::vector<backend_serializer::waiting>
backend_serializer::take_batch(std::size_t spared) {
  std::vector<waiting> batch;
  for (std::size_t total = 0; queue_.size() > spared; queue_.pop_front()) {
    auto& item = queue_.front();
    auto count = item.request.ops.size();
    if (is_late(item.request.not_after)) {
      item.promise.deliver(
        store_reply{all_failed(count, ec::deadline_exceeded, late_text)});
    } else if (total > 0
               && (count >= statement_rows || total >= flow_limit::most)) {
      break;
    } else {
      total += count;
      batch.push_back(std::move(item));
    }
  }
  return batch;
}

void backend_serializer::run_batch() {
  auto ahead
    = unit_ != nullptr && caller_runs::is_supported ? requests_ahead() : 0;
  auto batch = take_batch(ahead);
  if (batch.empty())
    return;
  // Mostly it is one request, and nothing moves.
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
  // Enough for the way to the callers, and for their next calls to come back.
  auto steps = static_cast<int>(22 + 2 * ops.size());
  std::optional<caller_runs::turn> turn;
  if (unit_ != nullptr && gains_by_waiting(ops) && queue_.size() == ahead)
    turn.emplace(*unit_, this);
  std::size_t next_op = 0;
  std::size_t next_outcome = 0;
  for (std::size_t i = 0; i < batch.size(); ++i) {
    auto& request = batch[i].request;
    request.ops = take(ops, next_op, counts[i]);
    store_reply reply{take(outcomes, next_outcome, counts[i])};
    if (is_late(request.not_after))
      undo_late_grants(request, reply);
    if (batch[i].remote_sender)
      drop_reasons(reply);
    batch[i].promise.deliver(std::move(reply));
  }
  if (turn)
    turn->run(steps);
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

namespace {

backend_actor spawn_session(caf::actor_system& sys, backend::store_ptr store,
                            caller_runs* unit) {
  if (!store->may_wait())
    return spawn_placed<backend_serializer>(sys, senders_thread,
                                            std::move(store));
  return sys.spawn<backend_serializer, caf::detached>(std::move(store), unit);
}

backend_actor spawn_router(caf::actor_system& sys,
                           const session_factory& factory, std::size_t sessions,
                           caller_runs* unit) {
  std::vector<backend_actor> workers;
  for (std::size_t i = 0; i < std::max<std::size_t>(sessions, 1); ++i)
    workers.push_back(spawn_session(sys, factory(), unit));
  return spawn_placed<router>(sys, senders_thread, std::move(workers),
                              spawn_session(sys, factory(), unit),
                              spawn_session(sys, factory(), unit));
}

} // namespace

} // namespace internal

backend_actor spawn_backend(caf::actor_system& sys, backend::store_ptr store) {
  return internal::spawn_session(sys, std::move(store), nullptr);
}

backend_actor spawn_backend(caf::actor_system& sys, backend::store_ptr store,
                            caller_runs& unit) {
  return internal::spawn_session(sys, std::move(store), &unit);
}

backend_actor spawn_backends(caf::actor_system& sys,
                             const session_factory& factory,
                             std::size_t sessions) {
  return internal::spawn_router(sys, factory, sessions, nullptr);
}

backend_actor spawn_backends(caf::actor_system& sys,
                             const session_factory& factory,
                             std::size_t sessions, caller_runs& unit) {
  return internal::spawn_router(sys, factory, sessions, &unit);
}

} // namespace leasehold

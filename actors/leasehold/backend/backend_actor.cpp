// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend_actor.hpp"

#include "leasehold/backend/backend_serializer.hpp"
#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/flow_limit.hpp"
#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/backend/overlapping_calls.hpp"
#include "leasehold/backend/router.hpp"
#include "leasehold/backend/shared_sessions.hpp"
#include "leasehold/backend/store_requests.hpp"
#include "leasehold/caf_extensions/placement.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/support/lent_call.hpp"

#include <algorithm>
#include <exception>
#include <iterator>
#include <mutex>
#include <ranges>
#include <span>
#include <unordered_set>
#include <utility>

namespace leasehold {

namespace internal {

namespace {

/// Moves `count` items out of `all`, starting at index `next`. If that is all
/// of them, the whole vector is moved.
template <class T>
std::vector<T> take(std::vector<T>& all, std::size_t& next, std::size_t count) {
  if (count == all.size())
    return std::exchange(all, {});
  auto part = std::span{all}.subspan(std::exchange(next, next + count), count);
  return {std::from_range, std::views::as_rvalue(part)};
}

std::size_t count_of(const std::vector<backend::operation>& ops,
                     backend::op_kind kind) {
  return static_cast<std::size_t>(
    std::ranges::count(ops, kind, &backend::operation::kind));
}

/// A renewal may overtake other operations, as it does behind a ROUTER.
std::set<std::string>
ordered_work_ids(const std::vector<backend::operation>& ops) {
  std::set<std::string> result;
  for (const auto& op : ops)
    if (op.kind != backend::op_kind::renew)
      result.insert(op.work_id);
  return result;
}

store_facts facts_about(backend::store& x) {
  return {!x.may_wait(), x.overlap() ? x.overlap()->timeout : duration::zero()};
}

/// Stores promise not to throw, but one that does must not end the actor, and
/// with it every lease of the process.
constexpr const char* threw_text = "the store threw an exception";

constexpr const char* late_text
  = "the store was busy and the call timed out before it started";

} // namespace

/// Tells subscribed actors which leases have been released. The store reports
/// those releases on the thread of its listener.
class freed_hub {
public:
  void add(const freed_sink& whom) {
    std::lock_guard guard{mtx_};
    all_.push_back(whom.address());
    // A subscriber has missed the earlier releases, so any lease may be free.
    if (is_listening_)
      post_anon(whom, freed{});
  }

  void tell(std::span<const std::string> work_ids) {
    std::lock_guard guard{mtx_};
    is_listening_ |= work_ids.empty();
    std::erase_if(all_, [&](const caf::actor_addr& addr) {
      auto whom = caf::actor_cast<freed_sink>(addr);
      if (!whom)
        return true;
      post_anon(whom, freed{{work_ids.begin(), work_ids.end()}});
      return false;
    });
    // The listener's thread may outlive the actor system, so it must not keep
    // that system's logger.
    forget_system();
  }

private:
  std::mutex mtx_;
  /// Weak, so that a subscription does not keep its actor alive.
  std::vector<caf::actor_addr> all_;
  bool is_listening_ = false;
};

backend_serializer::backend_serializer(caf::actor_config& cfg,
                                       std::shared_ptr<backend::store> store)
  : backend_impl::base(cfg), shares{facts_about(*store)},
    store_(std::move(store)) {
  // nop
}

const char* backend_serializer::name() const {
  return "leasehold.backend";
}

template <class Result, class Request, class Call>
caf::result<Result> backend_serializer::query(const Request& request,
                                              Call call) {
  if (!is_at_home())
    return post(this, request).delegate(backend_actor{this});
  if (is_late(limit_here(this, request.not_after)))
    return failed_with<Result>(ec::deadline_exceeded, late_text);
  auto guarded = [call, wanted = request.query]() -> Result {
    try {
      return call(wanted);
    } catch (const std::exception&) {
      return failed_with<Result>(ec::unknown_outcome, threw_text);
    }
  };
  if (store_->overlap() == nullptr)
    return guarded();
  auto promise = make_response_promise<Result>();
  slow_.run({}, guarded,
            [promise](Result got) mutable { promise.deliver(std::move(got)); });
  watch_slow_calls();
  return promise;
}

backend_serializer::behavior_type backend_serializer::make_behavior() {
  return {
    [this](store_request& request) -> caf::result<store_reply> {
      plan_flush();
      request.not_after = limit_here(this, request.not_after);
      // A request without a sender must not wait for a batch to fill: an exit
      // message may follow right behind it.
      auto is_urgent = !current_sender()
                       || count_of(request.ops, backend::op_kind::renew) > 0;
      // Make the response promise only after the reads of `current_sender`
      // above, because that takes the sender out of the current message.
      auto promise = make_response_promise<store_reply>();
      queue_.push_back({std::move(request), promise, is_urgent});
      return promise;
    },
    [this](const list_request& request) {
      return query<backend::listing>(request, [this](const auto& wanted) {
        auto page = store_->list(wanted);
        undo_operator_lapses(page);
        return page;
      });
    },
    [this](const sweep_request& request) {
      return query<backend::sweep_result>(
        request, [this](const auto& wanted) { return store_->sweep(wanted); });
    },
    [this](const watch_freed& request) {
      if (is_at_home())
        subscribe(request);
      else
        post(this, request).send(backend_actor{this});
    },
    [this](const flush&) { on_flush(); },
    [this](const wake&) {
      watch_slow_calls();
      if (!queue_.empty())
        plan_flush();
    },
  };
}

bool backend_serializer::is_at_home() {
  if (auto* lent = lent_thread::current();
      lent != nullptr && store_->may_wait()) {
    lent->send_home();
    return false;
  }
  if (auto call = std::exchange(left_, std::nullopt))
    answer(*call, execute(call->ops));
  return true;
}

bool backend_serializer::fits_lent_thread() const {
  if (lent_thread::current() == nullptr || !store_->may_wait()
      || queue_.size() != 1 || queue_.front().request.ops.size() != 1)
    return false;
  // Sending a large state may have to wait.
  const auto& op = queue_.front().request.ops.front();
  return (!op.state || op.state->size() <= backend::small_state_bytes)
         && (op.kind != backend::op_kind::acquire
             || (op.request != 0 && !spent_requests_.contains(op.request)));
}

void backend_serializer::watch_slow_calls() {
  // The threads of the calls send no message, since they would need a handle
  // to this actor, and might drop the last one.
  constexpr auto look_interval = std::chrono::milliseconds{20};
  if (store_->overlap() == nullptr)
    return;
  slow_.collect();
  if (!held_.empty())
    plan_flush();
  if (slow_.empty())
    return;
  alarm_.set(0, clock().now() + look_interval);
  alarm_.arm(this, backend_impl{this});
}

void backend_serializer::hold_back() {
  auto in_use = slow_.work_ids();
  std::ranges::move(std::exchange(queue_, {}), std::back_inserter(held_));
  for (auto& x : std::exchange(held_, {})) {
    auto own = ordered_work_ids(x.request.ops);
    auto must_wait
      = std::ranges::any_of(own, [&](auto& id) { return in_use.contains(id); });
    if (must_wait)
      in_use.merge(own);
    (must_wait ? held_ : queue_).push_back(std::move(x));
  }
}

void backend_serializer::on_exit() {
  is_at_home();
  if (auto* calls = store_->overlap())
    calls->is_closing = true;
  slow_.collect(max_duration);
  hold_back();
  for (auto& item : queue_)
    item.promise.deliver(failed_reply(item.request.ops.size(), ec::unavailable,
                                      "the store was shut down"));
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
      // The listener cannot start, for example for lack of threads. Waiters
      // then find free leases by polling.
    }
  }
  hub_->add(request.whom);
}

bool backend_serializer::is_late(actor_time not_after) {
  return not_after != 0
         && clock().now().time_since_epoch()
              > std::chrono::nanoseconds{not_after};
}

std::size_t backend_serializer::put_acquires_last() {
  auto goes_first = [](const waiting& x) {
    auto& ops = x.request.ops;
    return x.was_put_last
           || count_of(ops, backend::op_kind::acquire) < ops.size();
  };
  auto releases = [](const waiting& x) {
    return count_of(x.request.ops, backend::op_kind::release) > 0;
  };
  if (std::ranges::all_of(queue_, goes_first)
      || std::ranges::none_of(queue_, releases))
    return 0;
  // Operations on the same work ID must keep their order, so nothing is moved
  // if a work ID occurs twice.
  std::unordered_set<std::string_view> work_ids;
  for (auto& x : queue_)
    for (auto& op : x.request.ops)
      if (!work_ids.insert(op.work_id).second)
        return 0;
  auto last = std::ranges::stable_partition(queue_, goes_first);
  for (auto& x : last)
    x.was_put_last = true;
  return last.size();
}

std::vector<backend_serializer::waiting>
backend_serializer::take_batch(std::size_t spared) {
  std::vector<waiting> taken;
  for (std::size_t total = 0; queue_.size() > spared; queue_.pop_front()) {
    auto& item = queue_.front();
    auto count = item.request.ops.size();
    if (is_late(item.request.not_after)) {
      item.promise.deliver(
        failed_reply(count, ec::deadline_exceeded, late_text));
    } else if (total > 0
               && (count >= statement_rows || total >= flow_limit::most)) {
      break;
    } else {
      total += count;
      taken.push_back(std::move(item));
    }
  }
  return taken;
}

void backend_serializer::plan_flush() {
  if (!std::exchange(expects_flush_, true))
    post(this, flush{}).send(backend_impl{this});
}

void backend_serializer::on_flush() {
  expects_flush_ = false;
  if (!fits_lent_thread() && !is_at_home())
    return plan_flush();
  if (!slow_.empty() || !held_.empty())
    hold_back();
  std::size_t queued = 0;
  auto is_urgent = false;
  for (auto x = queue_.begin(); x != queue_.end() && queued < statement_rows;
       ++x) {
    queued += x->request.ops.size();
    is_urgent |= x->is_urgent;
  }
  auto verdict = wait_.judge(queued, clock().now().time_since_epoch());
  if (queue_.empty())
    return;
  if (verdict == batch_wait::verdict::wait && !is_urgent) {
    alarm_.set(0, caf::actor_clock::time_point{wait_.until()});
    return alarm_.arm(this, backend_impl{this});
  }
  auto sorts
    = verdict == batch_wait::verdict::filled && queued < statement_rows;
  run_batch(sorts ? put_acquires_last() : 0);
  if (!queue_.empty())
    plan_flush();
}

void backend_serializer::run_batch(std::size_t spared) {
  batch call{.requests = take_batch(spared)};
  if (call.requests.empty())
    return;
  // Join the operations of all requests. Most batches have only one request.
  for (auto& x : call.requests) {
    auto& own = x.request.ops;
    call.counts.push_back(own.size());
    if (call.ops.empty())
      call.ops = std::move(own);
    else
      std::ranges::move(own, std::back_inserter(call.ops));
  }
  for (auto& op : call.ops)
    if (op.request != 0 && spent_requests_.contains(op.request))
      op.request = 0;
  call.began = clock().now();
  if (store_->overlap() != nullptr) {
    auto own = std::make_shared<batch>(std::move(call));
    slow_.run(
      ordered_work_ids(own->ops),
      [this, ops = &own->ops] { return execute(*ops); },
      [this, own](auto got) { answer(*own, std::move(got)); });
    return watch_slow_calls();
  }
  auto* lent = store_->may_wait() ? lent_thread::current() : nullptr;
  if (lent == nullptr)
    return answer(call, execute(call.ops));
  // The thread is lent for one call.
  lent->send_home();
  std::optional<lent_call> scope{std::in_place, lent->limit()};
  auto outcomes = execute(call.ops);
  if (lent_call::was_left()) {
    left_ = std::move(call);
    return plan_flush();
  }
  scope.reset();
  answer(call, std::move(outcomes));
}

void backend_serializer::answer(batch& call,
                                std::vector<backend::outcome> outcomes) {
  auto& [requests, ops, counts, began] = call;
  auto now = clock().now();
  // If a wait for the next batch to fill begins, send `flush` to this actor
  // before the replies go out. It then arrives ahead of the callers' next
  // requests, so `on_flush` counts only those that were already waiting.
  if (store_->may_wait()
      && wait_.begin(ops.size() - count_of(ops, backend::op_kind::renew),
                     now - began, now.time_since_epoch()))
    plan_flush();
  std::size_t next_op = 0;
  std::size_t next_outcome = 0;
  for (std::size_t i = 0; i < requests.size(); ++i) {
    auto& request = requests[i].request;
    request.ops = take(ops, next_op, counts[i]);
    store_reply reply{take(outcomes, next_outcome, counts[i])};
    if (is_late(request.not_after))
      undo_late_grants(request, reply);
    requests[i].promise.deliver(std::move(reply));
  }
}

std::vector<backend::outcome>
backend_serializer::execute(const std::vector<backend::operation>& ops) {
  if (ops.empty())
    return {};
  const char* problem = "the store returned the wrong number of outcomes";
  try {
    auto outcomes = store_->execute(ops);
    for (auto& x : outcomes)
      undo_operator_lapse(x.previous);
    if (outcomes.size() == ops.size())
      return outcomes;
  } catch (const std::exception&) {
    problem = threw_text;
  }
  return failed_reply(ops.size(), ec::unknown_outcome, problem).outcomes;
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
  using namespace internal;
  if (!store->may_wait())
    return spawn_placed<backend_serializer>(sys, senders_thread,
                                            std::move(store));
  if (const auto* x = dynamic_cast<const lendable_store*>(store.get());
      x != nullptr && x->is_lendable())
    return spawn_lendable<backend_serializer>(
      sys, own_thread, lending::for_store_calls, std::move(store));
  return sys.spawn<backend_serializer, caf::detached>(std::move(store));
}

backend_actor internal::spawn_backends(caf::actor_system& sys,
                                       const internal::session_factory& factory,
                                       std::size_t sessions) {
  using namespace internal;
  // The last two are for renewals, and for lists and sweeps.
  auto count = std::max<std::size_t>(sessions, 1) + 2;
  std::vector<backend::store_ptr> stores;
  stores.push_back(factory());
  std::vector<backend_actor> all;
  if (stores.front()->overlap() != nullptr) {
    const std::shared_ptr<backend::store> one = std::move(stores.front());
    while (all.size() < count)
      all.emplace_back(sys.spawn<backend_serializer, caf::detached>(one));
  } else {
    std::generate_n(std::back_inserter(stores), count - 1, std::cref(factory));
    for (auto& x : share_sessions(std::move(stores)))
      all.push_back(spawn_backend(sys, std::move(x)));
  }
  return spawn_placed<router>(sys, senders_thread, std::move(all));
}

} // namespace leasehold

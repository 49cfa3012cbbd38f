// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/outbox.hpp"

#include "leasehold/backend/batch_wait.hpp"
#include "leasehold/backend/router.hpp"

#include <algorithm>
#include <array>
#include <exception>
#include <numeric>
#include <span>
#include <unordered_set>
#include <utility>

namespace leasehold::internal {

namespace {

/// The weight of an operation in a flow_limit.
std::size_t load_of(const backend::operation& op) {
  return 1 + std::min<std::size_t>(op.state ? op.state->size() / 1024 : 0, 63);
}

template <class T>
std::vector<T> take_at(std::vector<T>& all,
                       std::span<const std::size_t> positions) {
  std::vector<T> result;
  result.reserve(positions.size());
  for (auto i : positions)
    result.push_back(std::move(all[i]));
  return result;
}

/// If `positions` has both releases and acquires, moves the acquires to its end
/// and returns their number. In a request of their own, a session can keep them
/// for its next batch.
std::size_t set_acquires_apart(const std::vector<backend::operation>& ops,
                               std::vector<std::size_t>& positions) {
  auto is = [&ops](backend::op_kind kind) {
    return [&ops, kind](std::size_t i) { return ops[i].kind == kind; };
  };
  auto is_acquire = is(backend::op_kind::acquire);
  if (positions.size() < batch_wait::least_calls
      || std::ranges::none_of(positions, is_acquire)
      || std::ranges::none_of(positions, is(backend::op_kind::release)))
    return 0;
  // Operations on one work ID stay together.
  std::unordered_set<std::string_view> work_ids;
  for (auto i : positions)
    if (!work_ids.insert(ops[i].work_id).second)
      return 0;
  return static_cast<std::size_t>(
    positions.end()
    - std::stable_partition(positions.begin(), positions.end(),
                            std::not_fn(is_acquire)));
}

} // namespace

outbox::outbox(lease_impl::base* self, backend_actor store,
               const lease_options& options)
  : self_(self), clock_(options.clock),
    requests_(std::move(store), options.store_timeout),
    store_timeout_(options.store_timeout), acquires_(store_timeout_),
    token_calls_(store_timeout_) {
  // nop
}

void outbox::submit(backend::operation op, on_outcome then) {
  if (is_closed_)
    return;
  auto is_acquire = op.kind == backend::op_kind::acquire;
  // Before it is added, so that a release stays with the acquire that follows.
  if (!is_acquire && token_calls_.queue.size() >= statement_rows)
    send_request();
  if (acquires_.queue.empty() && token_calls_.queue.empty())
    last_progress_ = self_->clock().now();
  if (!std::exchange(expects_flush_, true))
    post(self_, flush{}).send(lease_impl{self_});
  if ((op.reason != release_reason::none || !op.note.empty())
      && is_remote(self_, store())) {
    op.reason = release_reason::none;
    op.note.clear();
  }
  (is_acquire ? acquires_ : token_calls_)
    .queue.push_back({std::move(op), std::move(then), ++last_order_});
}

void outbox::annotate(const token& tok, const run_note& note, on_outcome then) {
  forget_note(tok);
  send_note(backend::operation::annotate(tok, encode_note(note)),
            std::move(then));
}

void outbox::annotate_later(const token& tok, const run_note& note) {
  keep_note(backend::operation::annotate(tok, encode_note(note)));
}

void outbox::forget_note(const token& tok) {
  if (!unsent_notes_.empty())
    unsent_notes_.erase(lease_key_of(tok));
}

void outbox::send_note(backend::operation op, on_outcome then) {
  submit(op, [this, op, then = std::move(then)](backend::outcome& got,
                                                const send_time& sent) {
    if (is_outage(got.code))
      keep_note(op);
    if (then)
      then(got, sent);
  });
}

void outbox::keep_note(backend::operation op) {
  constexpr std::size_t most = 100'000;
  std::pair key{op.number, op.work_id};
  if (unsent_notes_.size() < most)
    unsent_notes_.insert_or_assign(std::move(key), std::move(op));
  // A unit may be given up unless the report of its loss arrives, and this
  // holder may have nothing else to send.
  if (note_retry_.size() == 0 && !is_closed_) {
    note_retry_.set(0, self_->clock().now() + std::chrono::seconds{2});
    note_retry_.arm(self_, lease_impl{self_});
  }
}

void outbox::on_flush() {
  expects_flush_ = false;
  while (send_request())
    ;
}

bool outbox::send_request() {
  auto& acquires = acquires_.queue;
  auto& calls = token_calls_.queue;
  std::vector<backend::operation> ops;
  std::vector<on_outcome> then;
  auto take = [&](std::deque<waiting>& from) {
    if (ops.empty()) {
      ops.reserve(std::min(acquires.size() + calls.size(), statement_rows));
      then.reserve(ops.capacity());
    }
    ops.push_back(std::move(from.front().op));
    then.push_back(std::move(from.front().then));
    from.pop_front();
    return load_of(ops.back());
  };
  std::size_t acquire_load = 0;
  std::size_t call_load = 0;
  while (!is_closed_) {
    if (!acquires.empty() && acquires_.flow.admits(acquire_load)
        && (calls.empty() || acquires.front().order < calls.front().order))
      acquire_load += take(acquires);
    else if (!calls.empty() && token_calls_.flow.admits(call_load)
             && ops.size() - acquire_load < statement_rows)
      call_load += take(calls);
    else
      break;
  }
  if (ops.empty())
    return false;
  send_by_session(std::move(ops), std::move(then));
  return true;
}

void outbox::send_by_session(std::vector<backend::operation> ops,
                             std::vector<on_outcome> then) {
  auto* sessions
    = ops.size() > 1 ? shared_by<const session_map>(store()) : nullptr;
  if (sessions == nullptr)
    return send(std::move(ops), std::move(then));
  auto parts = sessions->parts_of(ops);
  if (parts.empty()) {
    auto& all = parts[0] = std::vector<std::size_t>(ops.size());
    std::iota(all.begin(), all.end(), 0);
  }
  for (auto& [session, positions] : parts) {
    auto acquires = set_acquires_apart(ops, positions);
    if (parts.size() == 1 && acquires == 0)
      return send(std::move(ops), std::move(then));
    std::span all{positions};
    for (auto part : {all.first(all.size() - acquires), all.last(acquires)})
      if (!part.empty())
        send(take_at(ops, part), take_at(then, part));
  }
}

void outbox::send(std::vector<backend::operation> ops,
                  std::vector<on_outcome> then) {
  std::size_t acquire_load = 0;
  std::size_t call_load = 0;
  for (auto& op : ops)
    (op.kind == backend::op_kind::acquire ? acquire_load : call_load)
      += load_of(op);
  send_time sent;
  sent.actor = self_->clock().now();
  // Read last: windows count from before the request leaves.
  sent.window = clock_->now();
  requests_.send(
    self_, lease_impl{self_}, std::move(ops),
    [this, then = std::move(then), sent,
     of_acquires = acquires_.flow.begin(acquire_load),
     of_calls = token_calls_.flow.begin(call_load)](store_reply& reply) {
      auto took = self_->clock().now() - sent.actor;
      acquires_.flow.end(of_acquires, took);
      token_calls_.flow.end(of_calls, took);
      on_reply(then, reply, sent);
    });
}

void outbox::on_reply(const std::vector<on_outcome>& then, store_reply& reply,
                      const send_time& sent) {
  auto outages = static_cast<std::size_t>(
    std::ranges::count_if(reply.outcomes, is_outage, &backend::outcome::code));
  auto is_back = outages == 0 && !unsent_notes_.empty();
  auto now = self_->clock().now();
  if (outages < then.size())
    last_progress_ = now;
  if (now - last_progress_ > store_timeout_ / 2 && !is_closed_)
    fail_waiting(ec::unavailable,
                 "it was not sent, because the calls before it failed: "
                   + reply.outcomes.front().detail);
  // First, so that the store works while the answers are handled.
  while (!expects_flush_ && send_request())
    ;
  for (std::size_t i = 0; i < then.size(); ++i)
    then[i](reply.outcomes[i], sent);
  if (is_back)
    for (auto& [key, op] : std::exchange(unsent_notes_, {}))
      send_note(std::move(op), {});
}

void outbox::fail_waiting(ec code, const std::string& detail) {
  send_time never{window_time{}, self_->clock().now()};
  // Both at once: a callback may submit more.
  std::array queues{std::exchange(token_calls_.queue, {}),
                    std::exchange(acquires_.queue, {})};
  for (auto& queue : queues)
    for (auto& x : queue) {
      backend::outcome none;
      none.code = code;
      none.detail = detail;
      x.then(none, never);
    }
}

void outbox::on_wake() {
  requests_.look(self_, lease_impl{self_});
  // The others follow once the store answers.
  if (note_retry_.pop_due(self_->clock().now()) && !unsent_notes_.empty())
    send_note(std::move(unsent_notes_.extract(unsent_notes_.begin()).mapped()),
              {});
  note_retry_.arm(self_, lease_impl{self_});
}

void outbox::close() {
  constexpr const char* why = "the lease actor ended";
  is_closed_ = true;
  // The LEASE may be ending because an observer threw, and it may throw again.
  try {
    requests_.fail_all(ec::unknown_outcome, why);
    fail_waiting(ec::cancelled, why);
  } catch (const std::exception&) {
    // The remaining callers run into their own timeouts.
  }
  acquires_.queue.clear();
  token_calls_.queue.clear();
  requests_.clear();
}

result_info outbox::info_of(const backend::outcome& got,
                            const send_time& sent) const {
  result_info result{
    got.code,
    got.also,
    got.detail,
    std::chrono::duration_cast<duration>(self_->clock().now() - sent.actor),
    {}};
  if (got.free_since_us != 0)
    result.free_for
      = duration{std::max<std::int64_t>(got.now_us - got.free_since_us, 0)};
  return result;
}

} // namespace leasehold::internal

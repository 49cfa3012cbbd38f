// SPDX-License-Identifier: Apache-2.0
#include "leasehold/outbox/outbox.hpp"

#include "leasehold/backend/batch_wait.hpp"
#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/router.hpp"

#include <algorithm>
#include <array>
#include <exception>
#include <ranges>
#include <span>
#include <unordered_set>
#include <utility>

namespace leasehold::internal {

namespace {

std::size_t load_of(const backend::operation& op) {
  return flow_limit::load_of(op.state ? op.state->size() : 0);
}

template <class T>
std::vector<T> take_at(std::vector<T>& all,
                       std::span<const std::size_t> positions) {
  auto take = [&all](std::size_t i) -> T&& { return std::move(all[i]); };
  return {std::from_range, std::views::transform(positions, take)};
}

/// If `positions` has both releases and acquires, moves the acquires to its end
/// and returns their number. The acquires then go in a request of their own,
/// which the store session can put off until its next batch.
std::size_t move_acquires_to_end(const std::vector<backend::operation>& ops,
                                 std::vector<std::size_t>& positions) {
  auto is = [&ops](backend::op_kind kind) {
    return [&ops, kind](std::size_t i) { return ops[i].kind == kind; };
  };
  auto is_acquire = is(backend::op_kind::acquire);
  if (positions.size() < batch_wait::least_calls
      || std::ranges::none_of(positions, is_acquire)
      || std::ranges::none_of(positions, is(backend::op_kind::release)))
    return 0;
  // Do not split the request if two operations have the same work ID, because
  // their order must be kept.
  std::unordered_set<std::string_view> work_ids;
  for (auto i : positions)
    if (!work_ids.insert(ops[i].work_id).second)
      return 0;
  return std::ranges::stable_partition(positions, std::not_fn(is_acquire))
    .size();
}

} // namespace

outbox::outbox(lease_impl::base* self, backend_actor store,
               const lease_options& options)
  : self_(self), options_(options),
    requests_(std::move(store), options.store_timeout.value()),
    store_timeout_(options.store_timeout.value()),
    lanes_{lane{flow_limit{store_timeout_}},
           lane{flow_limit::for_states(store_timeout_)},
           lane{flow_limit{store_timeout_}}} {
  // nop
}

void outbox::submit(backend::operation op, on_outcome then) {
  if (is_closed_)
    return;
  // Send a full batch before adding `op`, so that a release stays in one
  // request with the acquire that follows it.
  if (lane_of(op) != acquires && lanes_[calls].queue.size() >= statement_rows)
    send_request();
  if (std::ranges::all_of(lanes_, [](auto& x) { return x.queue.empty(); }))
    last_progress_ = self_->clock().now();
  if (!std::exchange(expects_flush_, true))
    post(self_, flush{}).send(lease_impl{self_});
  enqueue_operation(std::move(op), std::move(then));
}

outbox::lane_id outbox::lane_of(const backend::operation& op) {
  if (op.kind == backend::op_kind::acquire)
    return acquires;
  return has_large_state(op) ? states : calls;
}

void outbox::enqueue_operation(backend::operation op, on_outcome then) {
  if (!followers_.empty() && op.kind != backend::op_kind::renew)
    if (auto pos = followers_.find(op.work_id); pos != followers_.end())
      return pos->second.push_back({std::move(op), std::move(then)});
  auto id = lane_of(op);
  if (id == states)
    followers_.try_emplace(op.work_id);
  lanes_.at(id).queue.push_back(
    {std::move(op), std::move(then), ++last_order_});
}

void outbox::annotate(const token& tok, const run_note& note, on_outcome then,
                      std::string ledger, duration ttl) {
  forget_note(tok);
  auto op
    = backend::operation::annotate(tok, encode_note(note), std::move(ledger));
  op.ttl = ttl;
  send_note(std::move(op), std::move(then));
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
  op.ttl = {};
  std::pair key{op.number, op.work_id};
  if (unsent_notes_.size() < most)
    unsent_notes_.insert_or_assign(std::move(key), std::move(op));
  // Retry the write to the history on a timer, because this holder may have
  // nothing else to send. Without that write, a lost lease counts as a crash,
  // and pools may give the unit up.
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

outbox::lane_id outbox::next_lane(const loads& taken,
                                  std::size_t token_calls) const {
  auto result = lane_count;
  auto oldest = UINT64_MAX;
  for (auto id : {calls, states, acquires}) {
    auto& [flow, queue] = lanes_.at(id);
    if (queue.empty() || queue.front().order > oldest)
      continue;
    oldest = queue.front().order;
    if (flow.admits(taken.at(id), load_of(queue.front().op))
        && (id == acquires || token_calls < statement_rows))
      result = id;
  }
  return result;
}

bool outbox::send_request() {
  std::vector<backend::operation> ops;
  std::vector<on_outcome> then;
  loads taken{};
  auto has_slow_calls = slowest_call_of(store()) > duration::zero();
  while (!is_closed_) {
    auto id = next_lane(taken, ops.size() - taken[acquires]);
    if (id == lane_count)
      break;
    auto& from = lanes_.at(id).queue;
    // A request is answered as a whole, so an operation that must follow a slow
    // call would hold up the others in its request.
    if (has_slow_calls && !ops.empty()
        && from.front().op.work_id != ops.back().work_id)
      break;
    if (ops.empty() && !has_slow_calls) {
      ops.reserve(
        std::min(lanes_[acquires].queue.size() + lanes_[calls].queue.size() + 1,
                 statement_rows));
      then.reserve(ops.capacity());
    }
    ops.push_back(std::move(from.front().op));
    then.push_back(std::move(from.front().then));
    from.pop_front();
    taken.at(id) += load_of(ops.back());
    if (id == states)
      for (auto node = followers_.extract(ops.back().work_id);
           auto& x : node.mapped())
        enqueue_operation(std::move(x.op), std::move(x.then));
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
  if (parts.empty())
    parts[0].assign_range(std::views::iota(0uz, ops.size()));
  for (auto& [session, positions] : parts) {
    auto apart = move_acquires_to_end(ops, positions);
    if (parts.size() == 1 && apart == 0)
      return send(std::move(ops), std::move(then));
    std::span all{positions};
    for (auto part : {all.first(all.size() - apart), all.last(apart)})
      if (!part.empty())
        send(take_at(ops, part), take_at(then, part));
  }
}

void outbox::send(std::vector<backend::operation> ops,
                  std::vector<on_outcome> then) {
  loads all{};
  for (auto& op : ops)
    all.at(lane_of(op)) += load_of(op);
  std::array<flow_limit::ticket, lane_count> tickets;
  for (auto id : {calls, states, acquires})
    tickets.at(id) = lanes_.at(id).flow.begin(all.at(id));
  send_time sent;
  sent.actor = self_->clock().now();
  // Read the lease's clock just before sending. The time for which a lease
  // counts as held (its window) must start before the request leaves, and
  // should end as late as possible.
  sent.window = options_.clock->now();
  requests_.send(
    self_, lease_impl{self_}, std::move(ops),
    [this, then = std::move(then), sent, tickets](store_reply& reply) {
      auto took = self_->clock().now() - sent.actor;
      auto has_failed = std::ranges::any_of(reply.outcomes, is_outage,
                                            &backend::outcome::code);
      for (auto id : {calls, states, acquires})
        lanes_.at(id).flow.end(tickets.at(id), took, has_failed);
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
  // Send the next requests first, so that the store works while the answers are
  // handled.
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
  // Empty all queues before the first callback, which may submit more.
  std::vector<on_outcome> all;
  for (auto& each : lanes_)
    for (auto& x : std::exchange(each.queue, {}))
      all.push_back(std::move(x.then));
  for (auto& [work_id, later] : std::exchange(followers_, {}))
    for (auto& x : later)
      all.push_back(std::move(x.then));
  for (auto& then : all) {
    auto none = failed_with<backend::outcome>(code, detail);
    then(none, never);
  }
}

void outbox::on_wake() {
  requests_.look(self_, lease_impl{self_});
  // Retry only one of the failed writes to the history. The others follow once
  // the store answers.
  if (note_retry_.pop_due(self_->clock().now()) && !unsent_notes_.empty())
    send_note(std::move(unsent_notes_.extract(unsent_notes_.begin()).mapped()),
              {});
  note_retry_.arm(self_, lease_impl{self_});
}

void outbox::close() {
  constexpr const char* why = "the lease actor ended";
  is_closed_ = true;
  // The callbacks call the user's observer, which may throw. An earlier
  // exception from it may even be the reason why the LEASE ends.
  try {
    requests_.fail_all(ec::unknown_outcome, why);
    fail_waiting(ec::cancelled, why);
  } catch (const std::exception&) {
    // The callers that got no answer because of the exception will time out.
  }
  for (auto& each : lanes_)
    each.queue.clear();
  followers_.clear();
  requests_.clear();
}

void outbox::report(event_view event, const backend::outcome& got,
                    const send_time& sent) const {
  event.result
    = {got.code,
       got.also,
       got.detail,
       std::chrono::duration_cast<duration>(self_->clock().now() - sent.actor),
       {}};
  if (got.free_since_us != 0)
    event.result.free_for
      = duration{std::max<std::int64_t>(got.now_us - got.free_since_us, 0)};
  options_.observer->on_event(event);
}

} // namespace leasehold::internal

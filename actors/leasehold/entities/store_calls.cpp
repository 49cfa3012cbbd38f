// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/store_calls.hpp"

#include "leasehold/support/request_id.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace leasehold::internal {

namespace {

// Limits on the batches in flight and on their size. They leave the store room
// for requests and renewals.
constexpr int max_side_batches = 2;
constexpr std::size_t max_side_batch = 1024;

} // namespace

store_calls::store_calls(fleet::port& port, settings given,
                         std::atomic<duration>& clock_ahead)
  : io(port), how(std::move(given)), clock_ahead_(clock_ahead) {
  // nop
}

void store_calls::guess_time(const token& granted) {
  if (!knows_time_)
    note_time(granted.expires_us() - how.ttl.count(), io.now());
}

void store_calls::note_time(std::int64_t store_us, fleet::moment sent) {
  if (store_us <= 0)
    return;
  // The store has read its clock between `sent` and now. That gives a lower and
  // an upper bound for how far its clock is ahead of ours. Keep the estimate if
  // it lies between them, and otherwise use the lower bound.
  auto least = duration{store_us} - io.now();
  auto known = clock_ahead_.load();
  if (!std::exchange(knows_time_, true) || known < least
      || known > duration{store_us} - sent)
    clock_ahead_ = least;
}

void store_calls::submit(backend::operation op, on_outcome then) {
  queue_.emplace_back(std::move(op), std::move(then));
}

void store_calls::acquire(
  const std::string& work_id, duration ttl,
  std::function<void(const token&, backend::outcome&)> then) {
  auto request = new_request_id(*how.random);
  submit(backend::operation::acquire(work_id, how.holder_id, ttl, request),
         [this, work_id, fn = std::move(then)](backend::outcome& got) {
           fn(got.ok()
                ? token_access::make(work_id, how.holder_id, got.number, 0)
                : token{},
              got);
         });
}

void store_calls::list(backend::list_query query,
                       fleet::port::on_listing then) {
  io.list(std::move(query),
          [this, sent = io.now(), fn = std::move(then)](backend::listing& got) {
            if (got.code == ec::none)
              note_time(got.now_us, sent);
            fn(got);
          });
}

void store_calls::after(duration pause, std::function<void()> then) {
  io.wake_at(timers_.emplace(io.now() + pause, std::move(then))->first);
}

void store_calls::flush() {
  for (; !queue_.empty() && batches_ < max_side_batches; ++batches_) {
    std::vector<backend::operation> ops;
    std::vector<on_outcome> receivers;
    for (; !queue_.empty() && ops.size() < max_side_batch; queue_.pop_front()) {
      ops.push_back(std::move(queue_.front().first));
      receivers.push_back(std::move(queue_.front().second));
    }
    io.execute(std::move(ops),
               [this, sent = io.now(),
                all = std::move(receivers)](auto& outcomes) mutable {
                 --batches_;
                 std::int64_t latest_us = 0;
                 for (const backend::outcome& x : outcomes)
                   latest_us = std::max(latest_us, x.ok() ? x.now_us : 0);
                 note_time(latest_us, sent);
                 if (std::ranges::any_of(outcomes, &backend::outcome::ok))
                   succeeded_at_ = io.now();
                 for (std::size_t i = 0; i < all.size(); ++i)
                   // Destroy each callback right after its call, so that what
                   // it holds is freed before this turn ends.
                   if (auto receiver = std::exchange(all[i], nullptr))
                     receiver(outcomes[i]);
               });
  }
}

void store_calls::tick() {
  for (auto now = io.now(); !timers_.empty() && timers_.begin()->first <= now;)
    timers_.extract(timers_.begin()).mapped()();
  if (!timers_.empty())
    io.wake_at(timers_.begin()->first);
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// After a success, the children of a worker handle what was sent to them. This
// "drain" goes in rounds. Each round puts a marker message at the end of every
// child's mailbox, and is over when all children have reached their markers. A
// message that children pass on needs a round for each hop.
#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/caf_extensions/mailbox.hpp"
#include "leasehold/worker/family.hpp"

#include <algorithm>

namespace leasehold::detail {

namespace {

constexpr std::size_t max_drain_rounds = 16;

// In the first rounds of a drain, up to this number, a child also handles the
// messages that it sends to itself. Later rounds drop them.
constexpr std::size_t self_message_rounds = 2;

// If no handler begins during a drain for this long (or up to twice as long),
// the stop token fires, because a running handler may be waiting for it. A
// short grace period shortens this time.
constexpr duration longest_handler_wait = std::chrono::milliseconds{2500};

} // namespace

void worker_family::begin_drain(std::unique_lock<std::mutex> guard) {
  is_draining_ = is_decided_ = true;
  guard.unlock();
  watch_handlers();
  if (grace_ < internal::max_duration)
    internal::call_after(*sys_, grace_, [weak = weak_from_this()] {
      if (auto self = weak.lock(); self && self->is_draining())
        self->end_children(caf::exit_reason::user_shutdown);
    });
  send_markers(0);
}

void worker_family::send_markers(std::size_t round) {
  std::unique_lock guard{mtx_};
  if (reason_)
    return;
  if (round >= max_drain_rounds || children_.empty()) {
    guard.unlock();
    return end_drain();
  }
  for (auto& x : children_)
    if (x.address && !x.is_past_marker)
      add_filter(x);
  auto all = children_;
  guard.unlock();
  // Each marker message holds a copy of this pointer. So its deleter begins the
  // next round once every child has handled its mailbox up to that message.
  std::shared_ptr<void> this_round{nullptr,
                                   [self = shared_from_this(), round](void*) {
                                     self->send_markers(round + 1);
                                   }};
  for (auto& x : all)
    if (auto whom = caf::actor_cast<caf::strong_actor_ptr>(x.address);
        whom && !is_blocking(whom))
      send_marker(whom, [this_round, round, is_past = x.is_past_marker] {
        *is_past = round + 1 >= self_message_rounds;
      });
}

void worker_family::add_filter(child& x) {
  x.is_past_marker = std::make_shared<std::atomic<bool>>(false);
  if (!x.own)
    return;
  x.own->set_filter([weak = weak_from_this(), is_past = x.is_past_marker,
                     id = x.address.id()](const auto& what) {
    // After the first `self_message_rounds`, drop what a child sends to itself.
    // Otherwise a child that keeps itself busy would hold up the drain.
    if (*is_past && is_plain_message_from(id, what))
      return false;
    if (auto self = weak.lock())
      self->watch_handlers();
    return true;
  });
}

void worker_family::watch_handlers() {
  auto now = sys_->clock().now();
  auto patience = std::min(longest_handler_wait, grace_ / 4);
  {
    std::lock_guard guard{mtx_};
    if (watched_at_ && now < *watched_at_ + patience)
      return;
    watched_at_ = now;
  }
  internal::call_after(*sys_, 2 * patience, [weak = weak_from_this(), now] {
    if (auto self = weak.lock())
      if (std::unique_lock guard{self->mtx_}; self->watched_at_ == now)
        self->stop_busy_children(std::move(guard));
  });
}

void worker_family::stop_busy_children(std::unique_lock<std::mutex> guard) {
  auto is_busy = [](const child& x) { return !x.own || x.own->is_busy(); };
  if (!is_draining_ || std::ranges::none_of(children_, is_busy))
    return;
  dropped_work_ = "a child was asked to stop with a handler running";
  guard.unlock();
  stop_.request_stop();
}

void worker_family::end_drain() {
  std::unique_lock guard{mtx_};
  reason_ = caf::exit_reason::user_shutdown;
  for (auto& x : children_)
    if (x.own)
      x.own->close(reason_);
  auto all = children_;
  auto ends_worker = has_followed_child_;
  guard.unlock();
  auto has_backlog = false;
  for (auto& x : all) {
    // A blocking actor takes no part in the rounds of `send_markers`, but it
    // receives this kill only after the messages that are already in its
    // mailbox.
    auto whom = caf::actor_cast<caf::strong_actor_ptr>(x.address);
    has_backlog = has_backlog || (whom && is_blocking(whom));
    caf::anon_send_exit(x.address, caf::exit_reason::kill);
  }
  if (ends_worker)
    end_workers(caf::exit_reason::user_shutdown);
  if (!has_backlog)
    stop_.request_stop();
}

} // namespace leasehold::detail

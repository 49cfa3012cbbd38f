// SPDX-License-Identifier: Apache-2.0
//
// After a success, the children of a worker handle what was sent to them. Each
// round puts a marker behind the messages of every child, and is over when all
// markers have passed. A message that children pass on needs a round for each
// hop.
#include "leasehold/compat/callbacks.hpp"
#include "leasehold/compat/mailbox.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/worker/family.hpp"

#include <algorithm>

namespace leasehold::detail {

namespace {

constexpr std::size_t most_hops = 16;

// If no handler begins for this long, or for up to twice as long, the stop
// token fires: a handler that is running may be waiting for it.
constexpr duration handler_patience = std::chrono::milliseconds{500};

// Even without a grace period, children need time to end.
constexpr duration least_drain_time = std::chrono::milliseconds{500};

} // namespace

void worker_family::begin_drain(std::unique_lock<std::mutex> guard) {
  is_draining_ = is_decided_ = true;
  auto grace = std::max(grace_, least_drain_time);
  guard.unlock();
  watch_handlers();
  if (grace < max_duration)
    internal::call_after(*sys_, grace, [weak = weak_from_this()] {
      if (auto self = weak.lock(); self && self->is_draining())
        self->end_children(caf::exit_reason::user_shutdown);
    });
  send_markers(0);
}

void worker_family::send_markers(std::size_t round) {
  std::unique_lock guard{mtx_};
  if (reason_)
    return;
  if (round >= std::min(most_children_, most_hops)) {
    guard.unlock();
    return end_drain();
  }
  for (auto& x : children_)
    if (x.address && !x.is_past_marker)
      add_filter(x);
  auto all = children_;
  guard.unlock();
  // The last marker to pass begins the next round.
  std::shared_ptr<void> this_round{nullptr,
                                   [self = shared_from_this(), round](void*) {
                                     self->send_markers(round + 1);
                                   }};
  for (auto& x : all)
    if (auto whom = caf::actor_cast<caf::strong_actor_ptr>(x.address);
        whom && !is_blocking(whom))
      send_marker(
        whom, [this_round, is_past = x.is_past_marker] { *is_past = true; });
}

void worker_family::add_filter(child& x) {
  x.is_past_marker = std::make_shared<std::atomic<bool>>(false);
  if (!x.own)
    return;
  x.own->set_filter([weak = weak_from_this(), is_past = x.is_past_marker,
                     id = x.address.id()](const auto& what) {
    // A child that keeps itself busy would hold up every round.
    if (*is_past && is_plain_message_from(id, what))
      return false;
    if (auto self = weak.lock())
      self->watch_handlers();
    return true;
  });
}

void worker_family::watch_handlers() {
  auto now = sys_->clock().now();
  {
    std::lock_guard guard{mtx_};
    if (watched_at_ && now < *watched_at_ + handler_patience)
      return;
    watched_at_ = now;
  }
  internal::call_after(
    *sys_, 2 * handler_patience, [weak = weak_from_this(), now] {
      auto self = weak.lock();
      if (!self || !self->is_draining())
        return;
      if (std::lock_guard guard{self->mtx_}; self->watched_at_ != now)
        return;
      if (self->stop_.request_stop())
        internal::log_line(
          "the work on " + printable(self->tok_.work_id())
          + " has succeeded while a child is still busy, which is now asked to "
            "stop; wait for that child before you finish, if its work matters");
    });
}

void worker_family::end_drain() {
  std::unique_lock guard{mtx_};
  reason_ = caf::exit_reason::user_shutdown;
  for (auto& x : children_)
    if (x.own)
      x.own->close(reason_);
  auto all = children_;
  guard.unlock();
  auto has_backlog = false;
  for (auto& x : all) {
    // A blocking actor gets this after its messages.
    auto whom = caf::actor_cast<caf::strong_actor_ptr>(x.address);
    has_backlog = has_backlog || (whom && is_blocking(whom));
    caf::anon_send_exit(x.address, caf::exit_reason::kill);
  }
  if (!has_backlog)
    stop_.request_stop();
}

} // namespace leasehold::detail

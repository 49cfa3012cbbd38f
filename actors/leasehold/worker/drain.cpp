// SPDX-License-Identifier: Apache-2.0
//
// After a success, the children of a worker complete their work. This "drain"
// goes in rounds. Each round puts a marker message at the end of every child's
// mailbox, and is over when all children have reached their markers. The
// children are idle if they handle nothing else for some rounds, and have no
// request open.
#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/caf_extensions/mailbox.hpp"
#include "leasehold/worker/family.hpp"

namespace leasehold::detail {

namespace {

// One quiet round ends the handlers that were running, and a second shows that
// they have sent nothing.
constexpr std::size_t idle_rounds = 2;

// Nobody sees the handlers of a child without a gate. Each round lets its
// messages make one hop.
constexpr std::size_t idle_rounds_without_gate = 16;

} // namespace

void worker_family::begin_drain(std::unique_lock<std::mutex> guard) {
  is_draining_ = is_decided_ = true;
  guard.unlock();
  if (grace_ < internal::max_duration)
    internal::call_after(*sys_, grace_, [weak = weak_from_this()] {
      if (auto self = weak.lock(); self && self->is_draining())
        self->end_children(caf::exit_reason::user_shutdown);
    });
  send_markers();
}

bool worker_family::needs_round() {
  auto needed = idle_rounds;
  for (auto& x : children_) {
    if (!x.own) {
      needed = idle_rounds_without_gate;
    } else if (x.address && !std::exchange(x.is_watched, true)) {
      quiet_rounds_ = 0;
      x.own->set_watcher([weak = weak_from_this()](bool is_marker) {
        auto self = weak.lock();
        if (self && !is_marker)
          return self->on_activity();
        if (self) {
          std::lock_guard guard{self->mtx_};
          self->awaits_answer_ = true;
        }
      });
    }
  }
  return !children_.empty() && quiet_rounds_ < needed;
}

void worker_family::send_markers() {
  // The markers of a round that are still on their way, plus one for the loop.
  auto open = std::make_shared<std::atomic<std::size_t>>();
  do {
    std::unique_lock guard{mtx_};
    if (reason_)
      return;
    if (!needs_round()) {
      is_parked_ = awaits_answer_ && !children_.empty();
      if (is_parked_)
        return;
      guard.unlock();
      return end_drain();
    }
    ++quiet_rounds_;
    awaits_answer_ = false;
    auto all = children_;
    guard.unlock();
    *open = 1;
    for (auto& x : all) {
      auto whom = caf::actor_cast<caf::strong_actor_ptr>(x.address);
      if (!whom || is_blocking(whom))
        continue;
      ++*open;
      send_marker(whom, [self = shared_from_this(), open] {
        if (--*open == 0)
          self->send_markers();
      });
    }
  } while (--*open == 0);
}

void worker_family::on_activity() {
  std::unique_lock guard{mtx_};
  quiet_rounds_ = 0;
  if (!std::exchange(is_parked_, false))
    return;
  guard.unlock();
  send_markers();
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

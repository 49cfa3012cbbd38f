// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/family.hpp"

#include "leasehold/compat/mailbox.hpp"

#include <algorithm>

namespace leasehold::detail {

namespace {

/// Behind a gate, the kill must not overtake the down message of the HOLD.
void kill_child(const caf::actor_addr& whom, const gate* own) {
  if (own != nullptr)
    caf::anon_send_exit(whom, caf::exit_reason::kill);
  else
    kill_urgently(whom);
}

} // namespace

void worker_family::set_worker(const caf::actor& worker) {
  std::unique_lock guard{mtx_};
  worker_ = worker.address();
  auto is_finished = result_ != nullptr;
  guard.unlock();
  if (is_finished)
    kill_urgently(worker.address());
}

void worker_family::add_worker_gate(std::weak_ptr<gate> own) {
  std::lock_guard guard{mtx_};
  worker_gates_.remove_if([](auto& x) { return x.expired(); });
  worker_gates_.push_front(std::move(own));
}

caf::actor
worker_family::add_child(const std::shared_ptr<worker_family>& family,
                         const std::shared_ptr<gate>& own,
                         const std::function<caf::actor()>& spawn) {
  std::unique_lock guard{family->mtx_};
  family->has_had_children_ = true;
  auto pos = family->children_.insert(family->children_.end(), {own, {}});
  if (family->reason_ && own)
    own->close(family->reason_);
  guard.unlock();
  // CAF 1.x calls attached functions before `on_exit`, but destroys them after.
  std::shared_ptr<void> entry{nullptr,
                              [family, pos](void*) { family->remove(pos); }};
  auto result = spawn();
  guard.lock();
  pos->address = result.address();
  auto is_late = static_cast<bool>(family->reason_);
  guard.unlock();
  result->attach_functor([kept = std::move(entry)] {});
  if (is_late)
    kill_child(result.address(), own.get());
  return result;
}

void worker_family::remove(std::list<child>::iterator pos) {
  // A gate may have the last handle of the HOLD, whose end calls this object.
  std::list<child> ended;
  std::unique_lock guard{mtx_};
  ended.splice(ended.end(), children_, pos);
  if (!children_.empty())
    return;
  auto waiting = std::exchange(waiting_, {});
  guard.unlock();
  for (auto& then : waiting)
    then();
}

caf::actor worker_family::worker() {
  std::lock_guard guard{mtx_};
  return caf::actor_cast<caf::actor>(worker_);
}

bool worker_family::has_had_children() {
  std::lock_guard guard{mtx_};
  return has_had_children_;
}

bool worker_family::has_children() {
  std::lock_guard guard{mtx_};
  return !children_.empty();
}

void worker_family::after_children(std::function<void()> then) {
  std::unique_lock guard{mtx_};
  if (!children_.empty())
    return waiting_.push_front(std::move(then));
  guard.unlock();
  then();
}

void worker_family::end_children(const caf::error& reason) {
  if (reason != caf::exit_reason::user_shutdown) {
    std::lock_guard guard{mtx_};
    is_decided_ = true;
  }
  end_others(reason ? reason : caf::exit_reason::user_shutdown, nullptr);
}

void worker_family::end_all(const caf::error& reason) {
  end_workers(reason);
  end_children(reason);
}

bool worker_family::takes_result(const caf::actor_addr& caller,
                                 work_result& result) {
  if (!has_had_children())
    return false;
  auto* own = gate::of(caf::actor_cast<caf::actor>(caller));
  std::unique_lock guard{mtx_};
  if (result_)
    return true;
  if (caller == worker_) {
    is_decided_ = true;
    return false;
  }
  // A child may run before its address is known here.
  auto is_caller = [&](const child& x) {
    return own != nullptr ? x.own.get() == own
                          : !x.address || x.address == caller;
  };
  if (std::ranges::none_of(children_, is_caller))
    return false;
  if (std::exchange(is_decided_, true))
    return true;
  result_ = std::make_unique<work_result>(std::move(result));
  auto parent = worker_;
  guard.unlock();
  end_workers(caf::exit_reason::user_shutdown);
  end_others(caf::exit_reason::user_shutdown, own);
  kill_urgently(parent);
  return true;
}

std::optional<work_result> worker_family::result_of_child() {
  std::lock_guard guard{mtx_};
  if (auto result = std::exchange(result_, nullptr))
    return std::move(*result);
  return std::nullopt;
}

void worker_family::end_workers(const caf::error& reason) {
  std::unique_lock guard{mtx_};
  auto all = std::exchange(worker_gates_, {});
  guard.unlock();
  for (auto& each : all)
    if (auto own = each.lock())
      own->end_worker(reason);
}

void worker_family::end_others(const caf::error& reason, const gate* spared) {
  std::unique_lock guard{mtx_};
  if (reason_)
    return;
  reason_ = reason;
  // All gates close first, so that no child reacts to the end of another.
  for (auto& x : children_)
    if (x.own && x.own.get() != spared)
      x.own->close(reason);
  auto all = children_;
  guard.unlock();
  for (auto& x : all)
    kill_child(x.address, x.own.get());
}

} // namespace leasehold::detail

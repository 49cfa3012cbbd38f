// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/family.hpp"

#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/caf_extensions/mailbox.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/support/log_line.hpp"
#include "leasehold/worker/start.hpp"

#include <algorithm>
#include <bit>

namespace leasehold::detail {

namespace {

constexpr auto last_failure
  = "a child failed while it handled its last messages: ";

/// Kills a child. If the child has a gate (`own`), which checks its messages,
/// the kill waits its turn in the mailbox, because it must not overtake the
/// down message of the HOLD. Any other child is killed at once.
void kill_child(const caf::actor_addr& whom, const gate* own) {
  if (own != nullptr)
    caf::anon_send_exit(whom, caf::exit_reason::kill);
  else
    kill_urgently(whom);
}

/// Whether a child has failed by itself. False for the exit reasons that it
/// gets because its worker or a linked actor has ended.
bool is_own_failure(const caf::error& reason) {
  using enum caf::exit_reason;
  return reason && reason != user_shutdown && reason != kill
         && reason != unreachable && reason != ec::retire
         && !internal::is_broken_request(reason);
}

std::string describe_exit(const caf::error& reason) {
  if (internal::error_as<ec>(reason))
    return render(reason);
  if (reason != caf::sec::runtime_error)
    return to_string(reason);
  return reason.context().empty()
           ? "it threw an exception"
           : internal::result_of_exit(reason, true).detail;
}

} // namespace

worker_family::worker_family(std::stop_source stop) : stop_(std::move(stop)) {
  // nop
}

void worker_family::set_terms(caf::actor_system& sys, duration grace) {
  std::lock_guard guard{mtx_};
  // For a singleton, first the SLOT and then the HOST call this. The first call
  // counts.
  if (sys_ != nullptr)
    return;
  sys_ = &sys;
  // Even without a grace period, children need time to end.
  grace_ = std::max<duration>(grace, std::chrono::milliseconds{500});
}

void worker_family::set_worker(const caf::actor& worker) {
  std::unique_lock guard{mtx_};
  worker_ = worker.address();
  if (workers_claim() != nullptr)
    result_.reset();
  if (result_)
    follow_child(std::move(guard), nullptr);
}

void worker_family::add_worker_gate(std::weak_ptr<gate> own) {
  std::lock_guard guard{mtx_};
  worker_gates_.remove_if([](auto& x) { return x.expired(); });
  worker_gates_.push_front(std::move(own));
}

bool worker_family::has_gated_worker() {
  std::lock_guard guard{mtx_};
  return !std::ranges::all_of(worker_gates_, &std::weak_ptr<gate>::expired);
}

caf::actor worker_family::add_child(const std::string& work_id,
                                    const std::shared_ptr<gate>& own,
                                    const std::function<caf::actor()>& spawn) {
  std::unique_lock guard{mtx_};
  auto pos = children_.insert(children_.end(), {own, {}});
  if (!std::exchange(has_had_children_, true))
    work_id_ = work_id;
  if (reason_ && own)
    own->close(reason_);
  guard.unlock();
  // The child is removed when its attached function is destroyed, and not when
  // that is called: CAF 1.x calls attached functions before it closes the
  // mailbox and calls `on_exit`, but destroys them afterwards.
  std::shared_ptr<void> entry{
    nullptr, [self = shared_from_this(), pos](void*) { self->remove(pos); }};
  auto result = spawn();
  guard.lock();
  pos->address = result.address();
  auto is_late = static_cast<bool>(reason_);
  guard.unlock();
  result->attach_functor(
    [this, pos, kept = std::move(entry)](const caf::error& why) {
      std::lock_guard own_guard{mtx_};
      pos->exit_reason = why;
    });
  if (is_late)
    kill_child(result.address(), own.get());
  return result;
}

void worker_family::on_child_end(const child& x) {
  std::unique_lock guard{mtx_};
  const auto& reason = x.exit_reason;
  if (reason == caf::sec::runtime_error && (!x.own || x.own->may_have_thrown()))
    child_may_have_thrown_ = true;
  auto is_draining = is_draining_;
  guard.unlock();
  if (!is_draining) {
    if (x.own && x.own->unfinished() != nullptr && !x.has_finished)
      note_cut_work(std::string{"a child was stopped with "}
                    + x.own->unfinished());
    return note_failure(x);
  }
  if (!is_own_failure(reason)
      && !(reason && x.own && x.own->has_dropped_mail()))
    return;
  note_cut_work(last_failure + internal::result_of_exit(reason, true).detail);
  end_children(caf::exit_reason::user_shutdown);
}

void worker_family::note_cut_work(std::string what) {
  std::lock_guard guard{mtx_};
  if (cut_work_.empty())
    cut_work_ = std::move(what);
}

void worker_family::note_failure(const child& x) {
  const auto& reason = x.exit_reason;
  if (x.has_finished
      || !(is_own_failure(reason) || internal::is_broken_request(reason)))
    return;
  auto has_thrown
    = reason == caf::sec::runtime_error && x.own && x.own->may_have_thrown();
  auto was_ended = x.own && x.own->why_closed();
  auto parent = caf::actor_cast<caf::strong_actor_ptr>(worker());
  std::unique_lock guard{mtx_};
  // A link passes the worker's own error on to its children.
  const auto* own = workers_claim();
  auto may_have_inherited = worker_ && (!parent || internal::is_gone(parent))
                            && (own == nullptr || !own->is_success);
  if (!has_thrown && (reason_ || was_ended || may_have_inherited))
    return;
  auto text = internal::printable(describe_exit(reason));
  auto count = ++failures_;
  if (count == 1)
    first_failure_ = text;
  guard.unlock();
  if (std::has_single_bit(count))
    internal::log_line(
      "a child of the worker of " + internal::printable(work_id_)
      + " has failed: " + text
      + "; to make that fail the run, spawn the child with caf::linked"
      + (count == 1 ? ""
                    : " (" + std::to_string(count) + " in this run so far)"));
}

void worker_family::remove(std::list<child>::iterator pos) {
  on_child_end(*pos);
  // Destroy the list element only after the mutex is unlocked. It may have the
  // last handle to the lease's HOLD actor, whose end calls `end_children`,
  // which locks the mutex.
  std::list<child> ended;
  std::unique_lock guard{mtx_};
  ended.splice(ended.end(), children_, pos);
  auto waiting
    = children_.empty() ? std::exchange(waiting_, {}) : decltype(waiting_){};
  guard.unlock();
  on_activity();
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

void worker_family::on_worker_end(const caf::error& reason) {
  std::unique_lock guard{mtx_};
  if (is_draining_)
    return;
  const auto* own = workers_claim();
  auto is_success
    = own != nullptr ? own->is_success : !reason || reason == ec::retire;
  if (is_success && !reason_ && !children_.empty())
    return begin_drain(std::move(guard));
  guard.unlock();
  end_children(reason);
}

const worker_family::claim* worker_family::workers_claim() const {
  auto pos = std::ranges::find_if(claims_,
                                  [this](auto& x) { return x.by == worker_; });
  return pos != claims_.end() ? &*pos : nullptr;
}

bool worker_family::takes_result(const caf::actor_addr& caller,
                                 work_result& result) {
  auto* own
    = has_children() ? gate::of(caf::actor_cast<caf::actor>(caller)) : nullptr;
  std::unique_lock guard{mtx_};
  // A child may call `finish` before `add_child` has stored its address. So it
  // is recognized by its gate (the object that checks its messages), or, if it
  // has none, by its missing address.
  auto is_caller = [&](const child& x) {
    return own != nullptr ? x.own.get() == own
                          : !x.own && (!x.address || x.address == caller);
  };
  auto pos = caller == worker_ ? children_.end()
                               : std::ranges::find_if(children_, is_caller);
  if (pos == children_.end()) {
    // The caller is not a child. If a child's result is final, which it is once
    // `follow_child` has acted on it, ignore the caller's. Until then, an
    // earlier result of the worker may still replace the child's.
    if (result_ && has_followed_child_)
      return true;
    if (!result_ && (caller == worker_ || !worker_))
      claims_.push_back({caller, internal::did_not_fail(result.code)});
    return false;
  }
  pos->has_finished = true;
  auto is_first = !is_decided_ && workers_claim() == nullptr;
  is_decided_ = true;
  if (!is_first) {
    if (!reason_ && cut_work_.empty() && !internal::did_not_fail(result.code))
      cut_work_ = last_failure + result.detail;
    return true;
  }
  result_ = std::make_unique<work_result>(std::move(result));
  if (worker_ || claims_.empty())
    follow_child(std::move(guard), own);
  return true;
}

void worker_family::follow_child(std::unique_lock<std::mutex> guard,
                                 const gate* spared) {
  constexpr auto reason = caf::exit_reason::user_shutdown;
  auto parent = worker_;
  auto is_new = !std::exchange(has_followed_child_, true);
  auto drains = is_new ? internal::did_not_fail(result_->code) && !reason_
                           && sys_ != nullptr
                       : is_draining_ && !reason_;
  // If the children are to handle their last messages (a drain), only close the
  // worker's gate now, so that it handles no more. The worker must end after
  // the drain, because its end would also end the children linked to it.
  std::vector<std::shared_ptr<gate>> closed;
  for (auto& each : worker_gates_) {
    if (auto own = drains ? each.lock() : nullptr) {
      closed.emplace_back(std::move(own))->close(reason);
      parent = nullptr;
    }
  }
  if (drains && is_new)
    begin_drain(std::move(guard));
  else
    guard.unlock();
  if (!drains && is_new) {
    end_workers(reason);
    end_others(reason, spared);
    stop_.request_stop();
  }
  kill_urgently(parent);
}

bool worker_family::has_result() {
  std::lock_guard guard{mtx_};
  return has_followed_child_ || workers_claim() != nullptr;
}

bool worker_family::is_draining() {
  std::lock_guard guard{mtx_};
  return is_draining_ && !children_.empty();
}

worker_family::run_summary worker_family::take_summary() {
  std::lock_guard guard{mtx_};
  run_summary result{{}, cut_work_, child_may_have_thrown_};
  if (auto own = std::exchange(result_, nullptr))
    result.result_of_child = std::move(*own);
  return result;
}

std::string worker_family::child_failures() {
  std::lock_guard guard{mtx_};
  if (failures_ <= 1)
    return failures_ == 0 ? "" : "a child failed: " + first_failure_;
  return std::to_string(failures_)
         + " children failed, the first with: " + first_failure_;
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
  auto was_draining = std::exchange(is_draining_, false);
  if (was_draining && !children_.empty() && cut_work_.empty())
    cut_work_
      = "its children still had work at the end of the grace period; wait for "
        "them or end them before you finish, or raise `grace`";
  if (reason_ && !was_draining)
    return;
  auto ends_worker = was_draining && has_followed_child_;
  if (!reason_)
    reason_ = reason;
  // Close all gates first. That keeps the children from handling further
  // messages, so that no child reacts to the end of another.
  for (auto& x : children_)
    if (x.own && x.own.get() != spared)
      x.own->close(reason);
  auto all = children_;
  guard.unlock();
  for (auto& x : all)
    kill_child(x.address, x.own.get());
  if (ends_worker)
    end_workers(reason);
  // A kill does not interrupt a handler that is running, so fire the stop token
  // as well.
  if (!all.empty())
    stop_.request_stop();
}

} // namespace leasehold::detail

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <forward_list>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <stop_token>

namespace leasehold::detail {

class gate;

/// The actors of one run: its worker, and the children of that at any depth.
/// It keeps none of them alive. Any thread may call it, so that children stop
/// even while they fill the scheduler.
class worker_family : public std::enable_shared_from_this<worker_family> {
public:
  /// What it knows of the end of the run.
  struct account {
    /// Set if a child has given the first result.
    std::optional<work_result> result_of_child;
    /// Why a child has not handled all that was sent to it before a success.
    std::string shortfall;
    bool child_may_have_thrown = false;
  };

  /// `stop` is the stop token of the run.
  explicit worker_family(std::stop_source stop);

  /// Before the start. After a success, the children have `grace` to end.
  void set_terms(caf::actor_system& sys, const token& tok, duration grace);

  /// Names the actor whose end is the end of the run.
  void set_worker(const caf::actor& worker);

  void add_worker_gate(std::weak_ptr<gate> own);

  /// Calls `spawn`, and counts its actor from before that call until it has
  /// ended. `own` is null for a child without a gate.
  caf::actor add_child(const std::shared_ptr<gate>& own,
                       const std::function<caf::actor()>& spawn);

  /// Null before `set_worker`.
  caf::actor worker();

  bool has_had_children();

  bool has_children();

  /// Calls `then`, on any thread, as soon as no child is left.
  void after_children(std::function<void()> then);

  /// Ends all children at once, also those that are spawned later. After a
  /// stop, one that is still running may yet finish the run.
  void end_children(const caf::error& reason);

  /// Also ends the worker, if it has a gate.
  void end_all(const caf::error& reason);

  /// Drains the children after a success, and otherwise ends them. May be
  /// repeated.
  void on_worker_end(const caf::error& reason);

  /// Keeps the first result of a run if it is a child's, and ends the other
  /// actors. Returns false if the caller must send `result` to the SLOT.
  bool takes_result(const caf::actor_addr& caller, work_result& result);

  /// Whether the worker or a child has called `finish`.
  bool has_result();

  /// Whether the children are handling their last messages after a success.
  bool is_draining();

  /// For a run whose actors have all ended. Hands the result out only once.
  account take_account();

private:
  struct child {
    std::shared_ptr<gate> own;
    /// Null while it is being spawned.
    caf::actor_addr address;
    /// Null before a drain. True once its messages to itself are dropped.
    std::shared_ptr<std::atomic<bool>> is_past_marker = {};
    /// The failure that it has reported during the drain.
    std::optional<std::string> failure = {};
    caf::error exit_reason = {};
  };

  /// A call of `finish` by an actor that is no child.
  struct claim {
    caf::actor_addr by;
    bool is_success = false;
  };

  // -- family.cpp -------------------------------------------------------------

  void remove(std::list<child>::iterator pos);

  void on_child_end(const child& x);

  /// Needs the mutex. Null unless the worker has called `finish` first.
  const claim* workers_claim() const;

  /// Acts on the result of a child, once it is known to be the first.
  void follow_child(std::unique_lock<std::mutex> guard, const gate* spared);

  void end_workers(const caf::error& reason);

  void end_others(const caf::error& reason, const gate* spared);

  // -- drain.cpp --------------------------------------------------------------

  void begin_drain(std::unique_lock<std::mutex> guard);

  /// Puts a marker behind the messages of each child.
  void send_markers(std::size_t round);

  void add_filter(child& x);

  void end_drain();

  /// A handler begins during the drain.
  void watch_handlers();

  /// No handler has begun for long.
  void stop_busy_children(std::unique_lock<std::mutex> guard);

  std::mutex mtx_;
  std::stop_source stop_;
  /// Null if no SLOT or HOST has started the run. Then nothing is drained.
  caf::actor_system* sys_ = nullptr;
  token tok_;
  duration grace_{0};
  caf::actor_addr worker_;
  std::forward_list<std::weak_ptr<gate>> worker_gates_;
  std::list<child> children_;
  std::forward_list<std::function<void()>> waiting_;
  /// Set once the children must end.
  caf::error reason_;
  /// Those from before `result_`. Before `set_worker`, any may be the worker's.
  std::vector<claim> claims_;
  std::unique_ptr<work_result> result_;
  std::string shortfall_;
  /// When `watch_handlers` has last set its timer.
  std::optional<caf::actor_clock::time_point> watched_at_;
  /// No child can finish the run any more.
  bool is_decided_ = false;
  bool has_had_children_ = false;
  bool has_followed_child_ = false;
  bool is_draining_ = false;
  bool child_may_have_thrown_ = false;
};

} // namespace leasehold::detail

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

/// Tracks the actors of one run: the worker and its children at any depth. It
/// keeps none of them alive. Any thread may call it, so that children can be
/// stopped even while they occupy all threads of the scheduler.
///
/// After a success, the family drains the children: it lets them work until
/// they are idle, or until the grace period is over.
class worker_family : public std::enable_shared_from_this<worker_family> {
public:
  /// What the family knows about the end of the run.
  struct run_summary {
    /// Set if a child has given the first result.
    std::optional<work_result> result_of_child;
    /// See `note_cut_work`. Empty if nothing was cut off.
    std::string cut_work;
    bool child_may_have_thrown = false;
  };

  /// `stop` fires the stop token of the run.
  explicit worker_family(std::stop_source stop);

  /// Sets the time `grace` that the children have to end after a success. Call
  /// it before the work starts.
  void set_terms(caf::actor_system& sys, duration grace);

  /// Tells the family which actor is the worker. The run ends with that actor.
  void set_worker(const caf::actor& worker);

  void add_worker_gate(std::weak_ptr<gate> own);

  /// Whether a worker with a gate exists, even before `set_worker`.
  bool has_gated_worker();

  /// Calls `spawn`, and counts its actor as a child from before that call until
  /// the actor has ended. `own` is the child's gate, which can keep it from
  /// handling messages, or null if it has none.
  caf::actor add_child(const std::string& work_id,
                       const std::shared_ptr<gate>& own,
                       const std::function<caf::actor()>& spawn);

  /// Null before `set_worker`.
  caf::actor worker();

  bool has_had_children();

  bool has_children();

  /// Calls `then`, on any thread, as soon as no child is left.
  void after_children(std::function<void()> then);

  /// Ends all children at once, also those that are spawned later. If the
  /// reason is a stop (`user_shutdown`), a child that is still in a handler may
  /// yet call `finish` for the run.
  void end_children(const caf::error& reason);

  /// Ends all children, and also the worker if it has a gate.
  void end_all(const caf::error& reason);

  /// Call it when the worker has ended. It drains the children after a success,
  /// and otherwise ends them. It may be called more than once.
  void on_worker_end(const caf::error& reason);

  /// Handles a call of `finish`. If a child gives the first result of the run,
  /// the family keeps that result and ends the other actors. Returns false if
  /// the caller must send `result` to the SLOT itself.
  bool takes_result(const caf::actor_addr& caller, work_result& result);

  /// Whether the worker or a child has called `finish`.
  bool has_result();

  /// Whether the children are handling their last messages after a success.
  bool is_draining();

  /// Call it when all actors of the run have ended. Only the first call returns
  /// the result of a child.
  run_summary take_summary();

  /// Says which part of the work was cut off, so that a success does not count.
  /// The first text stays.
  void note_cut_work(std::string what);

  /// Says how children have failed by themselves, where that has not decided
  /// the run. Empty if none has.
  std::string child_failures();

  /// For stuck_work.hpp: whether the run is given up, and a flag of its owner
  /// that is then set too, if there is one.
  std::atomic<bool> is_given_up{false};
  std::shared_ptr<std::atomic<bool>> is_stuck;

  /// The owner of the run is blocked for as long as the work runs. So a stop
  /// waits for the result, also after the grace period.
  std::atomic<bool> is_awaited{false};

  /// The worker owns something that may outlive it, such as a process. If it
  /// then throws, its lease lapses.
  std::atomic<bool> may_have_remains{false};

private:
  struct child {
    std::shared_ptr<gate> own;
    /// Null while the child is being spawned.
    caf::actor_addr address;
    /// Its gate reports each message to the drain.
    bool is_watched = false;
    caf::error exit_reason = {};
    /// The child has called `finish`.
    bool has_finished = false;
  };

  /// A call of `finish` by an actor that is not a child, normally the worker.
  struct claim {
    caf::actor_addr by;
    bool is_success = false;
  };

  // -- family.cpp -------------------------------------------------------------

  void remove(std::list<child>::iterator pos);

  void on_child_end(const child& x);

  /// Records and logs the end of a child outside of a drain, if the child has
  /// failed by itself.
  void note_failure(const child& x);

  /// Returns the worker's call of `finish` if that came before any child's, and
  /// otherwise null. The caller must hold the mutex.
  const claim* workers_claim() const;

  /// Ends or drains the other actors after a child's result, once that is known
  /// to be the first result. The child whose gate is `spared` may handle the
  /// messages that precede its kill.
  void follow_child(std::unique_lock<std::mutex> guard, const gate* spared);

  void end_workers(const caf::error& reason);

  void end_others(const caf::error& reason, const gate* spared);

  // -- drain.cpp --------------------------------------------------------------

  void begin_drain(std::unique_lock<std::mutex> guard);

  /// Begins a round of the drain, or ends the drain if the children are idle.
  void send_markers();

  /// Whether another round is needed now. The caller must hold the mutex.
  bool needs_round();

  /// Called when a child begins a handler or ends, which may give others work.
  void on_activity();

  void end_drain();

  std::mutex mtx_;
  std::stop_source stop_;
  /// Null if no SLOT or HOST has started the run. Then nothing is drained.
  caf::actor_system* sys_ = nullptr;
  duration grace_{0};
  caf::actor_addr worker_;
  std::forward_list<std::weak_ptr<gate>> worker_gates_;
  std::list<child> children_;
  std::forward_list<std::function<void()>> waiting_;
  /// The reason with which the children must end; no error until then.
  caf::error reason_;
  /// The calls of `finish` that came before `result_`. Until `set_worker`, any
  /// of them may turn out to be the worker's.
  std::vector<claim> claims_;
  std::unique_ptr<work_result> result_;
  std::string cut_work_;
  /// Set with the first child.
  std::string work_id_;
  /// Why the first child has failed outside of a drain, and how many have.
  std::string first_failure_;
  std::uint64_t failures_ = 0;
  /// How many rounds of the drain have begun since a child was last active.
  std::size_t quiet_rounds_ = 0;
  /// In this round, a child has had a request open.
  bool awaits_answer_ = false;
  /// No round runs, since the drain waits for that answer.
  bool is_parked_ = false;
  /// No child can finish the run any more.
  bool is_decided_ = false;
  bool has_had_children_ = false;
  bool has_followed_child_ = false;
  bool is_draining_ = false;
  bool child_may_have_thrown_ = false;
};

} // namespace leasehold::detail

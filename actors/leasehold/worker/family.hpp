// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <forward_list>
#include <functional>
#include <list>
#include <memory>
#include <mutex>

namespace leasehold::detail {

class gate;

/// The actors of one run: its worker, and the children of that at any depth.
/// It keeps none of them alive. Any thread may call it, so that children stop
/// even while they fill the scheduler.
class worker_family {
public:
  /// Names the actor whose end is the end of the run.
  void set_worker(const caf::actor& worker);

  void add_worker_gate(std::weak_ptr<gate> own);

  /// Calls `spawn`, and counts its actor from before that call until it has
  /// ended. `own` is null for a child without a gate.
  static caf::actor add_child(const std::shared_ptr<worker_family>& family,
                              const std::shared_ptr<gate>& own,
                              const std::function<caf::actor()>& spawn);

  /// Null before `set_worker`.
  caf::actor worker();

  bool has_had_children();

  bool has_children();

  /// Calls `then`, on any thread, as soon as no child is left.
  void after_children(std::function<void()> then);

  /// Ends all children, also those that are spawned later. After a stop, one
  /// that is still running may yet finish the run.
  void end_children(const caf::error& reason);

  /// Also ends the worker, if it has a gate.
  void end_all(const caf::error& reason);

  /// Keeps the first result of a run if it is a child's, and ends all other
  /// actors. Returns false if the caller must send `result` to the SLOT.
  bool takes_result(const caf::actor_addr& caller, work_result& result);

  /// The result with which a child has finished the run, once.
  std::optional<work_result> result_of_child();

private:
  struct child {
    std::shared_ptr<gate> own;
    /// Null while it is being spawned.
    caf::actor_addr address;
  };

  void remove(std::list<child>::iterator pos);

  void end_workers(const caf::error& reason);

  void end_others(const caf::error& reason, const gate* spared);

  std::mutex mtx_;
  caf::actor_addr worker_;
  std::forward_list<std::weak_ptr<gate>> worker_gates_;
  std::list<child> children_;
  std::forward_list<std::function<void()>> waiting_;
  /// Set once the children must end.
  caf::error reason_;
  std::unique_ptr<work_result> result_;
  /// No child can finish the run any more.
  bool is_decided_ = false;
  bool has_had_children_ = false;
};

} // namespace leasehold::detail

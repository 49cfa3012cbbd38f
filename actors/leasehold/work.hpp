// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/messages.hpp"

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>

namespace leasehold {

namespace detail {

class entity_link;
class gate;
class worker_family;

} // namespace detail

namespace internal {

struct run_spec;

enum class sequel : std::uint8_t;

} // namespace internal

/// What running work can ask from any thread without a message: must I stop?
class work_control {
public:
  explicit work_control(lease_window_ptr window);

  /// True once a stop was asked for or the lease is lost. Compares the window
  /// clock itself, so it is right at the first look after a pause.
  bool stop_requested() const noexcept {
    return stop_.stop_requested() || !window_->held();
  }

  /// Triggered by a stop or a loss; by a loss however busy the scheduler is.
  /// Its callbacks may run on the thread that renews: they must return quickly,
  /// and not ask leasehold for anything. After a process pause it fires a
  /// moment later than `stop_requested` turns true.
  std::stop_token stop_token() const noexcept {
    return stop_.get_token();
  }

  /// Time left in the lease window; zero once the lease is lost.
  duration window_left() const noexcept {
    return std::chrono::duration_cast<duration>(window_->left());
  }

  /// Blocks for `pause`, less if work must stop. Returns whether the whole
  /// pause passed. For worker functions; never call it in an event-based actor.
  bool wait_for(duration pause);

  /// Asks the work to stop and wakes `wait_for`.
  void request_stop();

  /// As above, and the run will not count as a success. The first reason stays.
  void request_stop(release_reason why);

  /// handover, pause or stop; `none` before a stop, and after a mere loss.
  release_reason stop_reason() const noexcept {
    return reason_.load();
  }

  /// For a SLOT: no handler of the work begins any more, its actors end with
  /// `reason`, and its function stops waiting for the store.
  void end_grace(const caf::error& reason);

  /// For the calls of a function: `end_grace` gives them up.
  internal::repeats_ptr repeats();

  /// For `finish`: see worker_family::takes_result.
  bool takes_result(const caf::actor_addr& caller, work_result& result);

  /// For spawn_worker_child, and for the actor that has started the worker.
  detail::worker_family& family() noexcept {
    return *family_;
  }

  /// Null unless the worker is an entity or a singleton. Their HOST sets it
  /// before the worker starts.
  std::shared_ptr<detail::entity_link> link;

  /// What the options of this run amount to. Null for an entity.
  std::shared_ptr<const internal::run_spec> spec;

  /// Whether another run of the same call follows this one.
  internal::sequel then{};

  /// The option of that name, for this run. Only the worker's factory may
  /// change it.
  duration progress_within{0};

private:
  lease_window_ptr window_;
  std::stop_source stop_;
  std::atomic<release_reason> reason_{release_reason::none};
  std::mutex mtx_;
  std::shared_ptr<detail::worker_family> family_;
  internal::repeats_ptr repeats_;
};

/// Everything a worker gets to know about its run.
struct assignment {
  token tok;

  /// How far the predecessor came, and how it ended.
  prior found;

  /// Monitor it (see end_with): its down message says that the lease is lost.
  hold_actor hold;

  lease_window_ptr window;

  /// Where checkpoints go: see `checkpoint` in worker.hpp.
  lease_actor lease;

  /// Where the result goes.
  slot_actor slot;

  std::shared_ptr<work_control> control;
  run_info info = {};
};

/// Starts one run as an actor, which must not be shared between runs. It
///  - monitors `assignment::hold` and ends when that ends; worker_of also
///    keeps its handlers from beginning after the window,
///  - takes an exit message with user_shutdown as the wish to stop: it may
///    store a last checkpoint, but must end within the pool's grace,
///    after which worker_of lets no handler begin;
///    `matches(reason, ec::handover)` or `ec::paused` tells it why,
///  - ends with a work_result to `assignment::slot` and quits, as by `finish`.
///    If it quits unasked and without a result, it has failed for good.
/// A factory that throws ends the run as work_threw.
using worker_factory
  = std::function<caf::actor(caf::actor_system&, assignment)>;

using work_results::completed;
using work_results::failed;
using work_results::failed_for_good;
using work_results::retired;
using work_results::succeeded;

/// Reports the result of an actor worker and quits. A child from
/// spawn_worker_child may call it too, which ends the worker and its other
/// children. The first result counts. After a success, the children first
/// handle the messages that were sent to them. A caf::blocking_actor cannot
/// quit, and must return from its function.
template <class Self>
void finish(Self* self, const assignment& job, work_result result) {
  if (!job.control
      || !job.control->takes_result(internal::address_of_actor(self), result))
    post(self, std::move(result)).send(job.slot);
  if constexpr (requires { self->quit(); })
    self->quit();
}

namespace internal {

/// What a worker function sees. Used by the one thread that runs the function.
class work_context : public assignment {
public:
  work_context(caf::actor_system& sys, assignment job);

  /// Call it when the work has returned. The work may have seen `stop` while
  /// the message about that is still on its way to the SLOT.
  void note_stop(const std::stop_token& stop) {
    if (stop.stop_requested())
      control->request_stop(release_reason::stop);
  }

  /// Stores progress and extends the lease; returns when it is stored, also
  /// after an outage. Errors as checkpoint_request; after fenced, lease_expired
  /// or lease_window_exhausted return from the function.
  [[nodiscard]] caf::error checkpoint(std::optional<std::string> state);

private:
  caf::scoped_actor self_;
};

/// Runs until it returns; should ask its `control` for a stop often enough to
/// return within the pool's grace, since a thread cannot be killed.
using work_function = std::function<work_result(work_context&)>;

/// Runs a function on a thread of its own. An exception that leaves it ends
/// the run as work_threw.
worker_factory run_function(work_function fn);

} // namespace internal

} // namespace leasehold

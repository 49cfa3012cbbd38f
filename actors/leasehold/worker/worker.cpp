// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker.hpp"

#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/renewal/hold.hpp"
#include "leasehold/worker/child.hpp"
#include "leasehold/worker/family.hpp"

#include <cxxabi.h>

namespace leasehold::detail {

namespace {

std::shared_ptr<gate> new_gate(const assignment& job) {
  return gate::make(caf::actor_cast<caf::strong_actor_ptr>(job.hold),
                    job.window, internal::hold::new_busy_flag(job.hold),
                    [](ec why) { return fail(why); });
}

} // namespace

std::shared_ptr<gate> gate_for(const assignment& job) {
  if (!job.hold || !job.window)
    return nullptr;
  auto result = new_gate(job);
  gate::watch_hold(result);
  if (job.control)
    job.control->family().add_worker_gate(result);
  return result;
}

caf::actor add_worker_child(
  const assignment& job, bool is_gated,
  const std::function<caf::actor(std::shared_ptr<gate>)>& spawn) {
  if (!job.control || !job.hold || !job.window)
    throw std::invalid_argument{"spawn_worker_child got an empty assignment; "
                                "pass the worker's own, before you move it"};
  // Unlike `gate_for`, do not call `watch_hold`: the lease's HOLD actor would
  // keep a callback for each child. `start_work` attaches one callback that
  // ends all of them.
  auto own = is_gated ? new_gate(job) : nullptr;
  return job.control->family().add_child(job.tok.work_id(), own,
                                         [&] { return spawn(own); });
}

void log_missing_gate(const std::type_info& type, const assignment& job) {
  std::unique_ptr<char, void (*)(void*)> name{
    abi::__cxa_demangle(type.name(), nullptr, nullptr, nullptr), std::free};
  internal::log_line(
    "the work on " + internal::printable(job.tok.work_id())
    + " may go on after its lease is lost, because leasehold cannot derive "
      "from the class "
    + (name ? name.get() : type.name())
    + "; give it a public constructor, and remove `final` or its virtual base");
}

lease_actor failing_lease(caf::actor_system& sys, caf::error why) {
  return internal::make_refuser<lease_actor>(sys, std::move(why));
}

caf::actor spawn_function(
  caf::actor_system& sys, assignment job,
  std::function<caf::behavior(caf::event_based_actor*, assignment)> fn) {
  return internal::spawn_worker<
    function_actor<caf::event_based_actor, assignment>>(sys, std::move(job),
                                                        std::move(fn));
}

} // namespace leasehold::detail

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker.hpp"

#include "leasehold/compat/inbox.hpp"
#include "leasehold/renewal/hold.hpp"

namespace leasehold::detail {

std::shared_ptr<gate> gate_for(const assignment& job) {
  if (!job.hold || !job.window)
    return nullptr;
  auto result = gate::make(caf::actor_cast<caf::strong_actor_ptr>(job.hold),
                           job.window, internal::hold::new_busy_flag(job.hold),
                           [](ec why) { return fail(why); });
  if (job.control)
    job.control->add_gate(result);
  return result;
}

lease_actor failing_lease(caf::actor_system& sys, caf::error why) {
  using namespace internal;
  return caf::actor_cast<lease_actor>(
    inbox::make(sys, [reply = caf::make_message(std::move(why))](
                       inbox& self, envelope& what, executor* from) {
      answer_once(what, self.handle(), reply, from);
    }));
}

caf::actor spawn_function(
  caf::actor_system& sys, assignment job,
  std::function<caf::behavior(caf::event_based_actor*, assignment)> fn) {
  return spawn_worker<function_actor<caf::event_based_actor, assignment>>(
    sys, std::move(job), std::move(fn));
}

} // namespace leasehold::detail

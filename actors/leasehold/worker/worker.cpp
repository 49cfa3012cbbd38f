// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker.hpp"

#include "leasehold/renewal/hold.hpp"

namespace leasehold::detail {

namespace {

using worker_body
  = std::function<caf::behavior(caf::event_based_actor*, assignment)>;

class worker_from_function : public caf::event_based_actor {
public:
  worker_from_function(caf::actor_config& cfg, assignment job, worker_body fn)
    : caf::event_based_actor(cfg), job_(std::move(job)), fn_(std::move(fn)) {
    end_with(this, job_.hold);
  }

protected:
  caf::behavior make_behavior() override {
    return std::exchange(fn_, nullptr)(this, std::exchange(job_, {}));
  }

  void on_exit() override {
    fn_ = nullptr;
    job_ = {};
  }

private:
  assignment job_;
  worker_body fn_;
};

} // namespace

std::shared_ptr<gate> gate_for(const assignment& job) {
  if (!job.hold || !job.window)
    return nullptr;
  return gate::make(caf::actor_cast<caf::strong_actor_ptr>(job.hold),
                    job.window, internal::hold::new_busy_flag(job.hold),
                    [](ec why) { return fail(why); });
}

caf::actor spawn_function(caf::actor_system& sys, assignment job,
                          worker_body fn) {
  return spawn_worker<worker_from_function>(sys, std::move(job), std::move(fn));
}

} // namespace leasehold::detail

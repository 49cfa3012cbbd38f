// SPDX-License-Identifier: Apache-2.0
//
// A FLEET sends to its subscribers for as long as they live. So a watch
// subscribes a relay actor that forwards the messages, and is cancelled by
// ending that relay.
#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet_actor.hpp"

#include <mutex>
#include <tuple>

namespace leasehold {

class holder_watch::subscription {
public:
  ~subscription() {
    cancel();
  }

  void cancel() {
    std::unique_lock guard{mtx};
    // Dropping these references may end actors, so that happens outside the
    // lock.
    std::tuple last{std::exchange(relay, nullptr), std::exchange(whom, nullptr),
                    std::exchange(control, nullptr)};
    guard.unlock();
    internal::inbox::close(std::get<0>(last));
  }

  std::mutex mtx;
  fleet_actor control;
  caf::strong_actor_ptr relay;
  caf::strong_actor_ptr whom;
};

void holder_watch::cancel() const {
  if (own_)
    own_->cancel();
}

spawned<holder_watch> holder_watch::start(const fleet_actor& control,
                                          fleet::watch_holder request) {
  auto problem = !control || !request.whom
                   ? "needs a fleet actor and a receiver, but one is null"
                   : fleet::work_id_problem(request.work_id);
  if (!problem.empty())
    return fail(ec::invalid_argument, "cannot watch "
                                        + internal::printable(request.work_id)
                                        + ": it " + std::string{problem});
  holder_watch result;
  auto& own = result.own_ = std::make_shared<subscription>();
  own->control = control;
  own->whom = caf::actor_cast<caf::strong_actor_ptr>(request.whom);
  own->relay = internal::make_forwarder(
    control->home_system(), [weak = std::weak_ptr{own}](auto pass_on) {
      if (auto alive = weak.lock()) {
        std::lock_guard guard{alive->mtx};
        pass_on(alive->whom);
      }
    });
  auto whom
    = std::exchange(request.whom, caf::actor_cast<caf::actor>(own->relay));
  whom->attach_functor([weak = std::weak_ptr{own}] {
    if (auto alive = weak.lock())
      alive->cancel();
  });
  post_anon(control, std::move(request));
  return result;
}

} // namespace leasehold

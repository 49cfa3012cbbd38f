// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/region.hpp"

#include "leasehold/entities/entity_router.hpp"
#include "leasehold/entities/host.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

region::region(caf::actor_config& cfg, entity_options options,
               bool learns_shards)
  : region_actor::base(cfg),
    shares<const region_facts>{{caf::actor_cast<caf::strong_actor_ptr>(
      system().spawn<entity_router>(options, learns_shards))}},
    options_(std::move(options)), watches_(this) {
  // nop
}

const char* region::name() const {
  return "leasehold.region";
}

caf::actor region::make_handle(caf::actor_system& sys,
                               const caf::strong_actor_ptr& owner,
                               std::string id, duration timeout) {
  auto carrier
    = owner ? shared_by<const region_facts>(owner)->entity_router : nullptr;
  return entity_router::make_handle(sys, std::move(carrier), owner,
                                    std::move(id), timeout);
}

region::behavior_type region::make_behavior() {
  if (options_.make) {
    host_ = slot_actor{system().spawn<entity_host>(options_, address())};
    watches_.add(this, host_, [this](const caf::error& why) {
      host_ = nullptr;
      quit(why ? why : exit_reason_);
    });
  }
  return exit_aware(
    this,
    [this](const caf::exit_msg& msg) {
      if (!msg.reason)
        return;
      exit_reason_ = msg.reason;
      stop(stop_mode::stop);
    },
    [this](const stop_entities& x) -> caf::result<entities_stopped> {
      auto promise = make_response_promise<entities_stopped>();
      stop_calls_.push_back(promise);
      stop(x.how);
      return promise;
    });
}

void region::on_exit() {
  if (host_)
    post_anon(host_, slot_stop{});
  host_ = nullptr;
  auto is_killed = fail_state() == caf::exit_reason::kill;
  post_anon(caf::actor_cast<entity_router_impl>(shared.entity_router),
            stop_entities{is_killed ? stop_mode::now : urgency_});
  options_ = {};
  for (auto& promise : std::exchange(stop_calls_, {}))
    promise.deliver(entities_stopped{});
}

void region::stop(stop_mode how) {
  urgency_ = std::max(urgency_, how);
  if (host_)
    post_anon(host_, slot_stop{urgency_});
  else
    quit(exit_reason_);
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/listed_work.hpp"

#include "leasehold/messages.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::app {

void listed_work::follow(caf::actor_system& sys, const config::pool& x) {
  auto has_work = members_.contains(x.name);
  if (has_work) {
    auto* known = &members_.at(x.name);
    if (known->settings.source == x.source
        && known->settings.run.passed_variables == x.run.passed_variables
        && known->settings.run.store_variables == x.run.store_variables) {
      known->settings = x;
      known->is_awaited = true;
      post_anon(known->lister, internal::wake{});
      return;
    }
    keep([&](auto& pool) { return pool != x.name; });
  }
  auto on_list = [this, pool = x.name](unit_listing list) {
    context_.post(
      std::bind_front(&listed_work::take, this, pool, std::move(list)));
  };
  auto wanted_us = std::make_shared<std::atomic<std::int64_t>>(0);
  has_work = has_work || !x.work.empty();
  members_[x.name]
    = {x, spawn_work_lister(sys, context_, x, has_work, wanted_us, on_list),
       wanted_us};
}

void listed_work::read_for(const std::string& pool, std::int64_t due_us) {
  auto pos = members_.find(pool);
  if (pos != members_.end()
      && pos->second.wanted_us->exchange(due_us) != due_us)
    post_anon(pos->second.lister, internal::wake{});
}

void listed_work::keep(
  const std::function<bool(const std::string& pool)>& stays) {
  std::erase_if(members_, [&](auto& each) {
    if (stays(each.first))
      return false;
    caf::anon_send_exit(each.second.lister, caf::exit_reason::user_shutdown);
    return true;
  });
}

void listed_work::take(const std::string& pool, unit_listing list) {
  auto pos = members_.find(pool);
  if (pos == members_.end() || context_.is_stopping)
    return;
  auto& known = pos->second;
  known.is_awaited = known.settings.source.every > duration::zero();
  on_list_(known.settings, std::move(list));
  context_.has_updates();
}

bool listed_work::is_awaited() const {
  return std::ranges::any_of(members_,
                             [](auto& x) { return x.second.is_awaited; });
}

} // namespace leasehold::app

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/listed_work.hpp"

#include "leasehold/daemon/work_lister.hpp"
#include "leasehold/messages.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::app {

void listed_work::follow(caf::actor_system& sys, const config::pool& x) {
  auto* known = find(x.name);
  auto has_work = known != nullptr;
  if (known != nullptr) {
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
  auto on_list = [this, pool = x.name](std::vector<std::string> work_ids) {
    {
      std::lock_guard guard{mtx_};
      fresh_[pool] = std::move(work_ids);
    }
    context_.has_updates();
  };
  members_.push_back(
    {x, spawn_work_lister(sys, context_, x, has_work, on_list)});
}

void listed_work::keep(
  const std::function<bool(const std::string& pool)>& stays) {
  std::erase_if(members_, [&](auto& each) {
    if (stays(each.settings.name))
      return false;
    caf::anon_send_exit(each.lister, caf::exit_reason::user_shutdown);
    return true;
  });
}

std::vector<listed_work::list> listed_work::take() {
  std::map<std::string, std::vector<std::string>> fresh;
  {
    std::lock_guard guard{mtx_};
    fresh.swap(fresh_);
  }
  std::vector<list> result;
  for (auto& [pool, work_ids] : fresh)
    if (auto* known = find(pool)) {
      result.push_back({known->settings, std::move(work_ids)});
      known->is_awaited = known->settings.source.every > duration::zero();
    }
  return result;
}

listed_work::member* listed_work::find(const std::string& pool) {
  auto pos = std::find_if(members_.begin(), members_.end(),
                          [&](auto& x) { return x.settings.name == pool; });
  return pos == members_.end() ? nullptr : &*pos;
}

bool listed_work::is_awaited() const {
  return std::ranges::any_of(members_, &member::is_awaited);
}

} // namespace leasehold::app

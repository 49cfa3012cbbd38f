// SPDX-License-Identifier: Apache-2.0
#include "leasehold/renewal/hold.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

/// Null if it is of somebody else's making.
hold* as_hold(const hold_actor& whom) {
  return dynamic_cast<hold*>(caf::actor_cast<caf::abstract_actor*>(whom));
}

} // namespace

hold::hold(caf::actor_config& cfg, token tok)
  : passive_actor(cfg), tok_(std::move(tok)) {
  // nop
}

const char* hold::name() const {
  return "leasehold.hold";
}

bool hold::is_watched() {
  return exclusive_critical_section(
    [this] { return attachables_head_ && attachables_head_->next; });
}

std::shared_ptr<std::atomic<bool>> hold::new_busy_flag(const hold_actor& whom) {
  auto flag = std::make_shared<std::atomic<bool>>(false);
  if (auto* ours = as_hold(whom))
    ours->exclusive_critical_section([&] {
      ours->busy_flags_.remove_if([](auto& x) { return x.use_count() == 1; });
      ours->busy_flags_.push_front(flag);
    });
  return flag;
}

bool hold::is_busy(const hold_actor& whom) {
  auto* ours = as_hold(whom);
  return ours != nullptr && ours->exclusive_critical_section([ours] {
    return std::ranges::any_of(ours->busy_flags_,
                               [](auto& x) { return x->load(); });
  });
}

token hold::answer() const {
  return tok_;
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/internal/hold.hpp"

#include <utility>

namespace leasehold::internal {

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

std::atomic<int>* hold::busy_count(const hold_actor& whom) {
  auto* ours = dynamic_cast<hold*>(caf::actor_cast<caf::abstract_actor*>(whom));
  return ours != nullptr ? &ours->busy_ : nullptr;
}

token hold::answer() const {
  return tok_;
}

} // namespace leasehold::internal

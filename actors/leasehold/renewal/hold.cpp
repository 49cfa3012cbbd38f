// SPDX-License-Identifier: Apache-2.0
#include "leasehold/renewal/hold.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

hold::hold(caf::actor_config& cfg, token tok)
  : passive_actor(cfg), tok_(std::move(tok)) {
  // nop
}

const char* hold::name() const {
  return "leasehold.hold";
}

std::shared_ptr<std::atomic<bool>> hold::new_busy_flag(const hold_actor& whom) {
  auto flag = std::make_shared<std::atomic<bool>>(false);
  if (auto* flags = shared_by<busy_flags>(whom)) {
    std::lock_guard guard{flags->mtx};
    auto& all = flags->all;
    // Remove unused flags only when the vector is full, so that adding a flag
    // takes amortized constant time.
    if (all.size() == all.capacity()) {
      std::erase_if(all, [](auto& x) { return x.use_count() == 1; });
      all.reserve(2 * all.size());
    }
    all.push_back(flag);
  }
  return flag;
}

bool hold::is_busy(const hold_actor& whom) {
  auto* flags = shared_by<busy_flags>(whom);
  if (flags == nullptr)
    return false;
  std::lock_guard guard{flags->mtx};
  return std::ranges::any_of(flags->all, [](auto& x) { return x->load(); });
}

token hold::answer() const {
  return tok_;
}

} // namespace leasehold::internal

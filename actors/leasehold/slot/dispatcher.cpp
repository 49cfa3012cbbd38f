// SPDX-License-Identifier: Apache-2.0
#include "leasehold/slot/dispatcher.hpp"

#include "leasehold/support/digest.hpp"

namespace leasehold::fleet {

unit* dispatcher::find(const std::string& work_id) {
  auto pos = index_of.find(work_id);
  return pos != index_of.end() && units[pos->second].has_slot
           ? &units[pos->second]
           : nullptr;
}

void dispatcher::open(unit& x) {
  x = {.id = x.id,
       .index = x.index,
       .state = {},
       .has_slot = true,
       .digest = internal::digest_of(*x.id)};
}

internal::unit_effect dispatcher::step(unit& x, const unit_events::any& event) {
  auto before = x.state;
  auto effect = advance(x.state, event, *x.id);
  auto& after = x.state;
  if (effect == internal::unit_effect::illegal)
    on_illegal_(x);
  permits_ = permits_ + after.is_active() - before.is_active();
  if (after.stop || after.phase == unit_phase::retired)
    x.digest = 0;
  if (after.phase == before.phase && after.urgent == before.urgent)
    return effect;
  if (before.phase == unit_phase::ready)
    queue_.erase({!before.urgent, x.turn});
  if (after.phase == unit_phase::ready) {
    x.turn = ++last_turn_;
    queue_.emplace(std::pair{!after.urgent, x.turn}, x.index);
  }
  return effect;
}

bool dispatcher::has_next() const {
  if (queue_.empty() || (max_held_ != 0 && permits_ >= max_held_))
    return false;
  return units[queue_.begin()->second].state.urgent || !limit
         || permits_ < *limit;
}

unit* dispatcher::next() {
  if (!has_next())
    return nullptr;
  auto& x = units[queue_.begin()->second];
  step(x, unit_events::permit{.waits = max_held_ == 0 && !limit});
  x.seen = availability::none;
  x.told_elsewhere = false;
  return &x;
}

} // namespace leasehold::fleet

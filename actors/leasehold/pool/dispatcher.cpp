// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/dispatcher.hpp"

#include "leasehold/support/digest.hpp"

namespace leasehold::fleet {

unit& dispatcher::open(std::uint32_t index, const std::string& id) {
  if (index >= units.size())
    units.resize(std::size_t{index} + 1);
  auto& x = units[index] = unit{};
  x.id = &id;
  x.index = index;
  x.at = stage::resting;
  x.digest = digest_of(id);
  return x;
}

void dispatcher::withdraw(std::uint32_t index) {
  if (index >= units.size())
    return;
  auto& x = units[index];
  x.leaving = true;
  x.digest = 0;
  if (x.is_waiting())
    move(x, stage::resting);
}

void dispatcher::move(unit& x, stage to, bool keeps_permit) {
  if (x.at == stage::ready)
    queue_.erase({!x.urgent, x.turn});
  if (x.has_yielded())
    --yielded_;
  if (!keeps_permit && std::exchange(x.permit, false))
    --permits_;
  x.at = to;
  if (x.has_yielded())
    ++yielded_;
}

void dispatcher::follow(const internal::slot_is& what) {
  using internal::slot_phase;
  auto to = what.phase == slot_phase::acquiring  ? stage::trying
            : what.phase == slot_phase::running  ? stage::running
            : what.phase == slot_phase::stopping ? stage::releasing
                                                 : stage::resting;
  move(units[what.index], to, what.permit);
  if (what.phase == slot_phase::retired)
    units[what.index].digest = 0;
}

void dispatcher::enqueue(unit& x, bool urgent) {
  if (x.leaving || (x.at == stage::ready && x.urgent == urgent))
    return;
  move(x, stage::ready);
  x.urgent = urgent;
  x.turn = ++last_turn_;
  queue_.emplace(std::pair{!urgent, x.turn}, x.index);
}

unit* dispatcher::next() {
  if (queue_.empty() || (max_held_ != 0 && permits_ >= max_held_))
    return nullptr;
  auto& x = units[queue_.begin()->second];
  if (!x.urgent && limit && permits_ + yielded_ >= *limit)
    return nullptr;
  move(x, stage::trying);
  x.permit = true;
  x.waits = max_held_ == 0 && !limit;
  x.hinted = x.elsewhere = x.told_elsewhere = false;
  ++permits_;
  return &x;
}

} // namespace leasehold::fleet

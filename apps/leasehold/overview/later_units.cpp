// SPDX-License-Identifier: Apache-2.0
#include "leasehold/overview/later_units.hpp"

#include "leasehold/fleet/unit_judge.hpp"

#include <utility>

namespace leasehold::app {

later_units::later_units(fleet::overview& to, std::string prefix,
                         const std::string& after, std::size_t most)
  : to_(to), judge_(to.fleet), absent_(judge_, std::move(prefix), after),
    room_for_trouble_(most), room_for_others_(most) {
  // nop
}

void later_units::add_page(backend::listing& page) {
  to_.fleet.now_us = page.now_us;
  for (auto& x : page.rows) {
    absent_.before(x.work_id,
                   [this](auto& id) { add(judge_.judge_absent(id)); });
    if (judge_.is_work(x))
      add(judge_.judge(std::move(x), page.now_us));
  }
}

std::size_t later_units::finish() {
  absent_.rest([this](auto& id) { add(judge_.judge_absent(id)); });
  return omitted_;
}

void later_units::add(fleet::unit_report x) {
  auto needs_look = x.condition <= fleet::unit_condition::paused;
  auto is_in_use
    = x.condition == fleet::unit_condition::running
      || judge_.named().contains(x.work_id)
      || (!x.pool.empty() && x.condition != fleet::unit_condition::retired);
  auto& room = is_trouble(x.condition) ? room_for_trouble_ : room_for_others_;
  if ((needs_look || is_in_use) && room > 0) {
    --room;
    to_.units.push_back(std::move(x));
  } else {
    ++to_.omitted[x.pool].at(static_cast<std::size_t>(x.condition));
    ++omitted_;
  }
}

} // namespace leasehold::app

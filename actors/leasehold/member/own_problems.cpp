// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/own_problems.hpp"

#include "leasehold/fleet/pool_semaphores.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/waiting/places.hpp"

#include <algorithm>

namespace leasehold::fleet {

namespace {

constexpr std::size_t most_problems = 8;
constexpr std::size_t most_problem_bytes = 400;

/// Names a group of units in a message: by the first work ID, and their number.
struct unit_group {
  const std::string* first = nullptr;
  std::size_t count = 0;

  void add(const std::string& work_id) {
    if (count++ == 0 || work_id < *first)
      first = &work_id;
  }

  std::string name() const {
    return internal::printable(*first)
           + (count == 1 ? ""
                         : " (and " + std::to_string(count - 1) + " more)");
  }
};

std::string collision_text(const unit_group& units, const view& all,
                           const member& self) {
  if (*units.first == self.semaphore)
    return internal::own_semaphore_problem(self.semaphore);
  auto name = place_in(*units.first).semaphore;
  auto owner = std::ranges::find(all.members, name, &member::semaphore);
  const auto& pool = name == self.semaphore || owner == all.members.end()
                       ? self.pool
                       : owner->pool;
  return "unit " + units.name()
         + (is_of_own_semaphore(self, *units.first)
              ? " is refused, because its work ID is that of a place"
              : " shares its lease with a place")
         + " of the semaphore " + internal::printable(name) + " of pool "
         + internal::printable(pool) + "; give the semaphore another name";
}

} // namespace

bool is_of_own_semaphore(const member& self, std::string_view work_id) {
  if (self.places == 0)
    return false;
  auto name = place_in(work_id);
  return work_id == self.semaphore
         || (name.number == 1 && name.semaphore == self.semaphore);
}

void add_unit_problems(std::vector<member_problem>& to, const view& all,
                       const member& self, const dispatcher& permits) {
  auto semaphores = semaphores_of(all);
  if (self.places != 0)
    semaphores[self.semaphore]
      = std::max(semaphores[self.semaphore], self.places);
  unit_group colliding;
  unit_group refused;
  for (const auto& x : permits.units) {
    if (x.id == nullptr || x.state.has_ended())
      continue;
    if (!semaphores.empty()
        && (is_place_of(semaphores, *x.id) || is_of_own_semaphore(self, *x.id)))
      colliding.add(*x.id);
    if (x.is_refused)
      refused.add(*x.id);
  }
  if (colliding.first != nullptr)
    to.push_back(
      {collision_text(colliding, all, self), self.pool, *colliding.first});
  if (refused.first != nullptr)
    to.push_back({"the store refuses it the lease of " + refused.name()
                    + "; its log says why",
                  self.pool, *refused.first});
}

void limit_problems(std::vector<member_problem>& all) {
  if (all.size() > most_problems) {
    auto more = all.size() - most_problems + 1;
    all.resize(most_problems - 1);
    all.push_back({"it has " + std::to_string(more)
                   + " more problems, which its log names"});
  }
  for (auto& x : all)
    for (auto* text : {&x.text, &x.pool, &x.work_id})
      text->resize(internal::utf8_prefix(*text, most_problem_bytes).size());
}

} // namespace leasehold::fleet

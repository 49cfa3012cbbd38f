// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/places.hpp"

#include "leasehold/fleet/options.hpp"

#include <algorithm>

namespace leasehold::fleet {

std::string semaphore_problem(const std::string& name, std::uint32_t places) {
  auto problem = marked_name_problem(name, "semaphore");
  if (problem.empty() && places > internal::max_places)
    return "a semaphore cannot have " + std::to_string(places)
           + " places; use 1 to " + std::to_string(internal::max_places);
  return problem;
}

std::string own_semaphore_problem(const std::string& name) {
  return "work " + internal::printable(name)
         + " has the name of its pool's semaphore, so it would wait for its "
           "own place; give the semaphore another name";
}

semaphore_sizes semaphores_of(const view& all) {
  semaphore_sizes result;
  for (auto& x : all.members)
    if (!x.semaphore.empty()) {
      auto& size = result[x.semaphore];
      size = std::max(size, x.places);
    }
  return result;
}

bool is_place_of_pool(const view& all, std::string_view work_id) {
  return place_in(work_id).number != 0
         && is_place_of(semaphores_of(all), work_id);
}

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/places.hpp"

#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/records.hpp"

#include <algorithm>

namespace leasehold::fleet {

std::string semaphore_problem(const std::string& name, std::uint32_t places) {
  constexpr auto longest = internal::max_identifier_bytes - mark_suffix_bytes;
  auto title = "the name " + internal::printable(name) + " of a semaphore ";
  if (auto problem = work_id_problem(name); !problem.empty())
    return title.append(problem);
  if (name.size() > longest)
    return title + "is too long; use at most " + std::to_string(longest)
           + " bytes";
  if (places > internal::max_places)
    return "a semaphore cannot have " + std::to_string(places)
           + " places; use 1 to " + std::to_string(internal::max_places);
  return {};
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

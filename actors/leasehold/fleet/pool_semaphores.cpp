// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/pool_semaphores.hpp"

#include <algorithm>

namespace leasehold::fleet {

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

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/waiting/places.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/support/format.hpp"

namespace leasehold::internal {

fallible<> check_semaphore(const std::string& name, std::uint32_t places) {
  auto valid = fleet::check_joint_name(name, "semaphore");
  if (valid && places > max_places)
    return fail_with(ec::invalid_argument,
                     formatted("a semaphore cannot have {} places; use 1 to {}",
                               places, max_places));
  return valid;
}

std::string own_semaphore_problem(const std::string& name) {
  return "work " + printable(name)
         + " has the name of its pool's semaphore, so it would wait for its "
           "own place; give the semaphore another name";
}

} // namespace leasehold::internal

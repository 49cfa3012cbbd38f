// SPDX-License-Identifier: Apache-2.0
#include "leasehold/support/overflow_user.hpp"

#include <unistd.h>

#include <cstdint>
#include <fstream>
#include <limits>

namespace leasehold::internal {

namespace {

uid_t overflow_id() {
  constexpr uid_t usual = 65534;
  uid_t result = 0;
  std::ifstream setting{"/proc/sys/kernel/overflowuid"};
  return setting >> result ? result : usual;
}

/// False if that cannot be told.
bool maps_every_user() {
  constexpr const char* path = "/proc/self/uid_map";
  // A kernel without user namespaces lacks the file.
  if (::access(path, F_OK) != 0)
    return ::access("/proc/self", F_OK) == 0;
  std::ifstream ranges{path};
  std::uint64_t mapped = 0;
  for (std::uint64_t inside = 0, outside = 0, count = 0;
       ranges >> inside >> outside >> count;)
    mapped += count;
  return mapped == std::numeric_limits<uid_t>::max();
}

} // namespace

bool is_overflow_user(uid_t id) {
  return id == overflow_id() && !maps_every_user();
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/random.hpp"
#include "leasehold/support/text.hpp"

#include <unistd.h>

#include <array>
#include <string>

namespace leasehold::internal {

inline std::string host_name() {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  return host.data();
}

/// The holder ID of a process that was given none: host:pid:random.
inline std::string default_holder() {
  return host_name() + ':' + std::to_string(::getpid()) + ':'
         + hex_digits(system_random()->next()).substr(0, 4);
}

} // namespace leasehold::internal

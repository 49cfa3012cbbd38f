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

/// The host in a holder ID that `default_holder` made. Any other ID is returned
/// whole.
inline std::string_view machine_of(std::string_view holder_id) {
  auto parts = split(holder_id, ':');
  auto is_default = parts.size() == 3 && parts[2].size() == 4
                    && parse_number<std::uint32_t>(parts[1]);
  return is_default ? holder_id.substr(0, holder_id.find(':')) : holder_id;
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/holder.hpp"

#include "leasehold/random.hpp"

#include <fmt/format.h>
#include <pwd.h>
#include <unistd.h>

#include <array>

namespace leasehold::app {

std::string default_holder() {
  std::array<char, 256> host{};
  gethostname(host.data(), host.size() - 1);
  return fmt::format("{}:{}:{:04x}", host.data(), getpid(),
                     system_random()->next() & 0xFFFF);
}

std::string operator_name() {
  std::array<char, 256> host{};
  gethostname(host.data(), host.size() - 1);
  auto* user = getpwuid(getuid());
  return fmt::format("{}@{}",
                     user == nullptr ? std::to_string(getuid())
                                     : std::string{user->pw_name},
                     host.data());
}

} // namespace leasehold::app

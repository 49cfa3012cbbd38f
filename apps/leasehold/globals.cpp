// SPDX-License-Identifier: Apache-2.0
#include "leasehold/globals.hpp"

#include <cstdlib>

namespace leasehold::app {

std::optional<std::string> from_environment(const std::string& name) {
  if (auto* value = std::getenv(name.c_str()))
    return std::string{value};
  return std::nullopt;
}

bool is_exported(const std::string& name, const std::string& value) {
  return from_environment(name) == value;
}

} // namespace leasehold::app

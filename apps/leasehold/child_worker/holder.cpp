// SPDX-License-Identifier: Apache-2.0
#include "leasehold/child_worker/holder.hpp"

#include "leasehold/support/format.hpp"

#include <pwd.h>
#include <unistd.h>

namespace leasehold::app {

std::string operator_name() {
  auto* user = getpwuid(getuid());
  return formatted("{}@{}",
                   user == nullptr ? std::to_string(getuid())
                                   : std::string{user->pw_name},
                   internal::host_name());
}

} // namespace leasehold::app

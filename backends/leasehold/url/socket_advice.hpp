// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace leasehold::internal {

/// Ends the refusal of a URL that may have the path of a Unix socket in a wrong
/// place; empty for a store without sockets. It quotes nothing of the URL, in
/// which a password may have slipped into the path.
inline std::string socket_advice(std::string_view scheme) {
  const std::string start = "; for a Unix socket write ";
  if (scheme == "postgresql")
    return start + "postgresql://USER@/DATABASE?host=/folder/of/socket";
  if (scheme == "mysql")
    return start + "mysql://USER@/DATABASE?socket=/path/to/socket";
  if (scheme.starts_with("redis"))
    return start + "redis:///0?socket=/path/to/socket";
  return {};
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

namespace leasehold::internal {

/// Whether an error message says that the store has no room left. Such an
/// outage does not end by itself, so it should be reported at once.
inline bool says_store_is_full(std::string_view detail) noexcept {
  for (auto* text : {" is full", "No space left", "OOM "})
    if (detail.find(text) != detail.npos)
      return true;
  return false;
}

/// Whether an error message says that the server, a pooler or a node has
/// reached its limit of connections. 53300 is PostgreSQL's SQLSTATE for that.
inline bool says_server_is_full(std::string_view detail) noexcept {
  for (auto* text :
       {" 53300: ", "too many clients", "connection slots",
        "Too many connections", "too many connections for", "max_connections",
        "max_user_connections", "max_client_conn", "max number of clients",
        "max-connections"})
    if (detail.find(text) != detail.npos)
      return true;
  return false;
}

} // namespace leasehold::internal

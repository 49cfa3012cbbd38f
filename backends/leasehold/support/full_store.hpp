// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/text.hpp"

#include <string_view>

namespace leasehold::internal {

/// Whether an error message says that the store has no room left. Such an
/// outage does not end by itself, so it should be reported at once.
inline bool says_store_is_full(std::string_view detail) noexcept {
  return contains_any(detail, {" is full", "No space left", "OOM "});
}

/// Follows an error whose code says that a server has no room for another
/// connection, since the server's own text may be in any language.
inline constexpr const char* connection_limit_advice
  = "; see the server's max_connections, and the user's limit";

/// Whether an error message says that a server, a pooler or a node has reached
/// its limit of connections. 53300 is PostgreSQL's SQLSTATE for that. The other
/// texts are for poolers, Redis, nodes and `soci:postgresql`, which tell no
/// code.
inline bool says_server_is_full(std::string_view detail) noexcept {
  return contains_any(
    detail,
    {" 53300: ", "too many clients", "connection slots", "Too many connections",
     "too many connections for", "max_connections", "max_user_connections",
     "max_client_conn", "_client_connections", "no more connections allowed",
     "query_wait_timeout", "ax client connections reached",
     "ax clients reached", "max number of clients", "max-connections"});
}

inline constexpr const char* silent_after_answer
  = "the server has answered the login, and then stayed silent";

/// Whether an error message says that a server has answered the login, and then
/// stayed silent, as a pooler does that queues its clients. The SQL stores say
/// "no answer" only after a login.
inline bool says_server_queues(std::string_view detail) noexcept {
  return contains_any(detail,
                      {silent_after_answer, "PostgreSQL: no answer within",
                       "MySQL: no answer within", "SOCI: no answer within"});
}

} // namespace leasehold::internal

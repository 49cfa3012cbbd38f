// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/postgres/postgres_connection.hpp"

#include <memory>

namespace leasehold::internal {

/// A libpq connection that is closed with the object.
struct postgres_connection::session {
  /// Connects, or throws. A server that rejects the user is not an exception,
  /// because no other attempt would help: see `refused`.
  session(const connection_options& options, const credentials& who,
          const opening& how);

  static int count_servers(const connection_options& options);

  /// How long a connection attempt runs before a second one starts in parallel.
  /// It is short enough to try each of several servers within the timeout.
  static duration attempt_delay(const connection_options& options);

  /// The message of a refusal that other credentials may cure; else null.
  std::string* login_refusal() {
    return refused.sqlstate.starts_with("28") ? &refused.message : nullptr;
  }

  const std::unique_ptr<PGconn, decltype(&PQfinish)> handle;

  /// Why the server refused the login. The SQLSTATE is empty if it accepted us.
  refusal refused;

  /// Whether a commit's wait for a standby was cancelled. The server only warns
  /// of that, and reports success.
  bool is_unreplicated = false;
};

} // namespace leasehold::internal

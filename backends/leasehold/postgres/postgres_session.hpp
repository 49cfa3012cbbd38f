// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/postgres/postgres_connection.hpp"

#include <memory>

namespace leasehold::internal {

/// A libpq connection that is closed with the object.
class postgres_connection::session {
public:
  /// Connects, or throws. A server that rejects the user is not an exception,
  /// because no other attempt would help: see `why_refused`.
  session(const connection_options& options, const credentials& who,
          const opening& how);

  static int count_servers(const connection_options& options);

  /// How long a connection attempt runs before a second one starts in parallel.
  /// It is short enough to try each of several servers within the timeout.
  static duration attempt_delay(const connection_options& options);

  PGconn* conn() const {
    return conn_.get();
  }

  /// Why the server refused the login. The SQLSTATE is empty if it accepted us.
  const refusal& why_refused() const {
    return refusal_;
  }

  /// The message of a refusal that other credentials may cure; else null.
  std::string* login_refusal() {
    return refusal_.sqlstate.starts_with("28") ? &refusal_.message : nullptr;
  }

  /// Whether a commit's wait for a standby was cancelled. The server only warns
  /// of that, and reports success.
  bool is_unreplicated() const {
    return is_unreplicated_;
  }

private:
  std::unique_ptr<PGconn, decltype(&PQfinish)> conn_;
  refusal refusal_;
  bool is_unreplicated_ = false;
};

} // namespace leasehold::internal

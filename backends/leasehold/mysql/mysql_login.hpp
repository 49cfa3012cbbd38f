// SPDX-License-Identifier: Apache-2.0
//
// Chooses one of a host's addresses, sets up TLS, and logs in.
#pragma once

#include "leasehold/mysql/mysql_connection.hpp"

namespace leasehold::internal {

struct mysql_login {
  /// Null if the login failed; `refused` and `problem` then have the error
  /// number and the message.
  std::unique_ptr<st_mysql, void (*)(st_mysql*)> handle{nullptr, nullptr};
  unsigned refused = 0;
  std::string problem = {};
  /// Empties this thread's queue of OpenSSL errors; null without OpenSSL.
  void (*clear_errors)() = nullptr;
};

/// Logs in, and blocks meanwhile. Returns if the server accepts the login or
/// refuses its user, and throws for any other failure.
mysql_login log_in_to_mysql(const mysql_connection_options& options,
                            const opening& how);

} // namespace leasehold::internal

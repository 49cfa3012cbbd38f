// SPDX-License-Identifier: Apache-2.0
//
// Recognizes the failed logins that no retry mends. Only their texts tell:
// libpq has no codes for its own errors, libmariadb has one for all of TLS, and
// PgBouncer one for all that it says. A text that is not known is an outage.
#pragma once

#include "leasehold/failure.hpp"

#include <string>
#include <string_view>

namespace leasehold::internal {

/// Whether one error of libpq, PostgreSQL or a pooler will come again.
bool is_lasting_postgres_refusal(std::string_view message);

/// Whether a login will fail again, by libpq's whole error, which tells of each
/// attempt. With `has_several_hosts`, one that is away may yet accept it.
bool is_lasting_postgres_login(std::string_view error, bool has_several_hosts);

/// Adds the next step to the message of such a refusal.
std::string with_postgres_advice(std::string message);

/// Whether a login to MySQL will fail again, although its user is not refused.
bool is_lasting_mysql_refusal(unsigned number, std::string_view message);

/// Checks that the file that a parameter names, if any, can be read. A client
/// library may not tell, or only once it has reached the server.
fallible<> check_tls_file(const std::string& parameter,
                          const std::string& file);

} // namespace leasehold::internal

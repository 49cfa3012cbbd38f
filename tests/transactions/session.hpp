// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <soci/mysql/soci-mysql.h>
#include <soci/postgresql/soci-postgresql.h>
#include <soci/soci.h>
#include <soci/sqlite3/soci-sqlite3.h>

#include <string>

namespace leasehold::test {

/// A user's own connection to a file, or to a server of tests/support.
inline soci::connection_parameters
parameters_for(const std::string& url, const std::string& user = "lease") {
  auto last = url.substr(url.rfind(':') + 1);
  if (url.starts_with("sqlite"))
    return {soci::sqlite3, "timeout=30 db=" + last};
  auto login
    = "user=" + user + " password=" + user
      + " dbname=lease host=127.0.0.1 port=" + last.substr(0, last.find('/'));
  if (url.starts_with("postgres"))
    return {soci::postgresql, login};
  return {soci::mysql, login};
}

inline soci::session session_for(const std::string& url) {
  return soci::session{parameters_for(url)};
}

} // namespace leasehold::test

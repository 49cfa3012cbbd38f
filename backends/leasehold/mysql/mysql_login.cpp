// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_login.hpp"

#include <errmsg.h>
#include <mysql.h>

#include <algorithm>
#include <new>
#include <stdexcept>

namespace leasehold::internal {

namespace {

const char* or_null(const std::string& text) {
  return text.empty() ? nullptr : text.c_str();
}

/// These apply while connecting; later each call has its own deadline.
void set_timeouts(MYSQL* conn, duration timeout) {
  auto seconds = static_cast<unsigned>(
    std::chrono::ceil<std::chrono::seconds>(timeout).count());
  auto to_connect = std::max(2U, seconds);
  auto to_talk = seconds + 1;
  ::mysql_options(conn, MYSQL_OPT_CONNECT_TIMEOUT, &to_connect);
  ::mysql_options(conn, MYSQL_OPT_READ_TIMEOUT, &to_talk);
  ::mysql_options(conn, MYSQL_OPT_WRITE_TIMEOUT, &to_talk);
}

void set_tls(MYSQL* conn, const mysql_connection_options& options) {
  const auto& files = options.tls;
  mysql_ssl_set(conn, or_null(files.key), or_null(files.certificate),
                files.ca.c_str(), nullptr, nullptr);
  if (!options.checks_name)
    return;
  my_bool on = 1;
  ::mysql_options(conn, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &on);
  // Also for localhost.
  unsigned protocol = MYSQL_PROTOCOL_TCP;
  ::mysql_options(conn, MYSQL_OPT_PROTOCOL, &protocol);
}

mysql_login log_in_at(const std::string& host,
                      const mysql_connection_options& options,
                      const credentials& who) {
  mysql_login result;
  result.handle.reset(mysql_init(nullptr));
  auto* conn = result.handle.get();
  if (conn == nullptr)
    throw std::bad_alloc{};
  ::mysql_options(conn, MYSQL_SET_CHARSET_NAME, "utf8mb4");
  // A server must not be able to ask for our files.
  unsigned off = 0;
  ::mysql_options(conn, MYSQL_OPT_LOCAL_INFILE, &off);
  set_timeouts(conn, options.timeout);
  if (options.encrypted)
    set_tls(conn, options);
  const auto* password
    = options.has_password ? who.password.c_str() : or_null(who.password);
  if (mysql_real_connect(conn, or_null(host), or_null(who.user), password,
                         options.database.c_str(), options.port,
                         or_null(options.socket),
                         CLIENT_FOUND_ROWS | CLIENT_MULTI_RESULTS)
      == nullptr)
    return {nullptr, mysql_errno(conn), mysql_error(conn)};
  return result;
}

/// libmariadb stays with the first address that accepts a connection, even if
/// that server is frozen. So an attempt beside `others` starts at another one.
/// That is impossible if the name is checked: it checks what it connects to.
std::vector<std::string> hosts_to_try(const mysql_connection_options& options,
                                      int others) {
  std::vector<std::string> result;
  if (others > 0 && !options.checks_name
      && !is_one_of(options.host, {"", "localhost"}))
    for (auto& address : resolve_host(options.host, 0).addresses)
      result.push_back(address.host());
  if (result.size() < 2)
    return {options.host};
  std::rotate(result.begin(), result.begin() + others % std::ssize(result),
              result.end());
  return result;
}

mysql_login log_in_as(const credentials& who,
                      const mysql_connection_options& options, int others) {
  mysql_login got;
  for (auto& host : hosts_to_try(options, others)) {
    got = log_in_at(host, options, who);
    if (got.handle || is_refused_login(got.refused))
      return got;
  }
  if (options.checks_name && got.refused == CR_SSL_CONNECTION_ERROR)
    got.problem += "; the server needs a certificate for " + options.host
                   + " that is signed by ssl-ca " + options.tls.ca;
  throw std::runtime_error{without_secret(got.problem, who.password)};
}

} // namespace

void mysql_login::closer::operator()(st_mysql* ptr) const noexcept {
  mysql_close(ptr);
}

mysql_login log_in_to_mysql(const mysql_connection_options& options,
                            const opening& how) {
  return options.login->log_in(
    [&](const credentials& who) { return log_in_as(who, options, how.others); },
    [](mysql_login& got) { return got.handle ? nullptr : &got.problem; });
}

} // namespace leasehold::internal

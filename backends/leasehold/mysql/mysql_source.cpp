// SPDX-License-Identifier: Apache-2.0
//
// Reads mysql:// URLs.
#include "leasehold/identifier.hpp"
#include "leasehold/mysql/mysql_store.hpp"
#include "leasehold/support/socket.hpp"
#include "leasehold/transaction/routines.hpp"
#include "leasehold/url/url_reader.hpp"

#include <soci/mysql/soci-mysql.h>
#include <soci/soci.h>

#include <algorithm>
#include <chrono>

namespace leasehold::internal {

namespace {

/// One item of SOCI's connection string.
std::string soci_parameter(std::string_view key, std::string_view value) {
  return std::string{key} + "='"
         + substitute(value, {{"\\", "\\\\"}, {"'", "\\'"}}) + "' ";
}

/// SOCI's name for a URL parameter; empty if it is unknown.
std::string soci_key(std::string_view key) {
  if (is_one_of(key, {"ssl-ca", "ssl-cert", "ssl-key"}))
    return replace_all(key, "-", "");
  return key == "socket" ? "unix_socket" : "";
}

void add_address(const url_reader& in, mysql_connection_options& connection) {
  auto [host, port] = in.single_host();
  if (in.has("socket") && !host.empty())
    in.refuse("names a host and a socket; use one of them");
  // libmariadb takes localhost for a Unix socket, even with a port.
  if (host == "localhost" && !port.empty())
    host = "127.0.0.1";
  auto& parameters = connection.parameters;
  if (in.user)
    parameters += soci_parameter("user", *in.user);
  if (in.password) {
    parameters += soci_parameter("password", *in.password);
    connection.secrets.push_back(*in.password);
  }
  if (!host.empty())
    parameters += soci_parameter("host", host);
  if (!port.empty())
    parameters += soci_parameter("port", port);
}

void add_parameters(url_reader& in, mysql_connection_options& connection) {
  auto& parameters = connection.parameters;
  for (auto& [key, value] : in.query) {
    auto known = soci_key(key);
    if (known.empty())
      in.refuse(
        "has an unknown parameter " + printable(key)
        + "; use table, tokens, history, layout, durability, socket, ssl-ca, "
          "ssl-cert or ssl-key");
    parameters += soci_parameter(known, value);
    connection.encrypted = connection.encrypted || key.starts_with("ssl-");
    in.show(key, value);
  }
  if (connection.encrypted && !in.has("ssl-ca"))
    in.refuse("has ssl-cert or ssl-key, but no ssl-ca; add the CA certificate "
              "that signed the server's, as in ?ssl-ca=/etc/ssl/db-ca.pem");
  auto seconds = std::chrono::ceil<std::chrono::seconds>(connection.timeout);
  auto limit = std::to_string(seconds.count() + 1);
  parameters
    += soci_parameter("charset", "utf8mb4")
       + soci_parameter("connect_timeout",
                        std::to_string(std::max<long long>(2, seconds.count())))
       // These apply while connecting; later each call has its own deadline.
       + soci_parameter("read_timeout", limit)
       + soci_parameter("write_timeout", limit);
}

source_parts configure_mysql(const std::string& text,
                             const backend::store_options& given) {
  url_reader in{text, given};
  mysql_options options;
  auto locks = in.take_lock_columns();
  in.take_table(dialect::mysql, options);
  auto& connection = options.connection;
  connection.durable = !in.take_switch("durability", "full", "none");
  connection.timeout = given.timeout;
  auto database = in.database("mysql://user@host/database");
  add_address(in, connection);
  if (database.empty())
    in.refuse("names no database; write mysql://user@host/database");
  if (database.find('/') != std::string::npos)
    in.refuse("has a / in its database name");
  connection.parameters += soci_parameter("db", database);
  add_parameters(in, connection);
  options.display = in.display("mysql://" + in.shown_user() + in.hosts + "/"
                               + percent_encode(database));
  if (locks)
    return mysql_locks(options, *locks);
  return {options.display,
          options.table.plain(),
          [options] { return make_mysql_store(options); },
          [options] { return check_mysql_schema(options); },
          [options] { return apply_mysql_schema(options); },
          schema_statements(dialect::mysql, options.table)};
}

std::string libmariadb_version() {
  return mysql_get_client_info();
}

std::string mysql_url_of(soci::session& sql) {
  std::string database;
  sql << "select coalesce(database(), '')", soci::into(database);
  auto& conn
    = *static_cast<soci::mysql_session_backend*>(sql.get_backend())->conn_;
  auto encoded = [](const char* x) { return percent_encode(x ? x : ""); };
  auto result = "mysql://" + encoded(conn.user);
  if (auto password = encoded(conn.passwd); !password.empty())
    result += ":" + password;
  result += "@";
  if (encoded(conn.unix_socket).empty())
    result += url_host(conn.host) + ":" + std::to_string(conn.port);
  result += "/" + percent_encode(database) + "?";
  if (mysql_get_ssl_cipher(&conn) != nullptr && conn.options.ssl_ca == nullptr)
    throw invalid_url{"the SOCI session is encrypted, but names no CA; open it "
                      "with sslca=FILE, or use a store URL"};
  for (auto [key, value] : {std::pair{"socket=", conn.unix_socket},
                            {"ssl-ca=", conn.options.ssl_ca},
                            {"ssl-cert=", conn.options.ssl_cert},
                            {"ssl-key=", conn.options.ssl_key}})
    if (!encoded(value).empty())
      result += key + encoded(value) + "&";
  return result;
}

} // namespace

LEASEHOLD_STORE_LINK(mysql) {
  static constexpr store_client client{configure_mysql, "libmariadb",
                                       libmariadb_version, mysql_url_of};
  link_client("mysql", client);
}

} // namespace leasehold::internal

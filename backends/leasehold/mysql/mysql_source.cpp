// SPDX-License-Identifier: Apache-2.0
//
// Reads mysql:// URLs.
#include "leasehold/identifier.hpp"
#include "leasehold/mysql/mysql_store.hpp"
#include "leasehold/session/first_session.hpp"
#include "leasehold/support/loaded_function.hpp"
#include "leasehold/support/socket.hpp"
#include "leasehold/transaction/routines.hpp"
#include "leasehold/url/socket_advice.hpp"
#include "leasehold/url/url_reader.hpp"

#include <soci/mysql/soci-mysql.h>
#include <soci/soci.h>

#include <algorithm>
#include <array>
#include <optional>

namespace leasehold::internal {

namespace {

/// Takes `ssl-mode`, also in MySQL's spelling, such as VERIFY_IDENTITY. Of
/// several, the strongest counts.
std::optional<mysql_tls> take_ssl_mode(url_reader& in) {
  constexpr std::array<std::string_view, 5> names{
    "disabled", "preferred", "required", "verify-ca", "verify-identity"};
  std::optional<mysql_tls> result;
  while (in.has("ssl-mode")) {
    auto given = in.take("ssl-mode", "");
    auto name = replace_all(to_lower(given), "_", "-");
    const auto* pos = std::ranges::find(names, name);
    if (pos == names.end())
      in.refuse("has ssl-mode=" + printable(given)
                + "; use disabled, preferred, required, verify-ca or "
                  "verify-identity");
    in.show("ssl-mode", name);
    result = std::max(result.value_or(mysql_tls::disabled),
                      static_cast<mysql_tls>(pos - names.begin()));
  }
  return result;
}

/// The mode to connect with. A CA that the URL names is always checked.
mysql_tls choose_tls(url_reader& in, bool is_socket) {
  using enum mysql_tls;
  auto given = take_ssl_mode(in);
  auto has_ca = in.has("ssl-ca");
  auto has_own = in.has("ssl-cert") || in.has("ssl-key");
  if (given && *given < required && (has_ca || has_own))
    in.refuse("has files for TLS, but an ssl-mode that allows clear text; "
              "remove ssl-mode, or ssl-ca, ssl-cert and ssl-key");
  if (!has_ca && given != required && (given > required || has_own))
    in.refuse(std::string{has_own ? "has ssl-cert or ssl-key" : "has ssl-mode"}
              + ", but no ssl-ca; add the CA certificate that signed the "
                "server's, as in ssl-ca=/etc/ssl/db-ca.pem, or accept any "
                "server with ssl-mode=required");
  // A Unix socket has no name to check, and nobody can listen in on it.
  if (has_ca)
    return given > required ? *given : is_socket ? verify_ca : verify_identity;
  auto mode = given.value_or(preferred);
  return mode == preferred && is_socket ? disabled : mode;
}

void add_address(url_reader& in, mysql_connection_options& connection) {
  auto [host, port] = in.single_host();
  if (in.has("socket") && !host.empty())
    in.refuse("names a host and a socket; use one of them");
  connection.tls_mode
    = choose_tls(in, host.empty() || (host == "localhost" && port.empty()));
  if (connection.checks_name()) {
    // Certificates name a host without the final dot.
    if (host.ends_with('.'))
      host.pop_back();
    if (host.empty())
      in.refuse("has ssl-mode=verify-identity, but no host to verify; name "
                "one, or remove ssl-mode");
  } else if (host == "localhost" && !port.empty()) {
    // libmariadb takes localhost for a Unix socket, even with a port.
    host = "127.0.0.1";
  }
  connection.host = host;
  connection.port = parse_number<std::uint16_t>(port).value_or(0);
}

void add_parameters(url_reader& in, mysql_connection_options& connection) {
  for (auto& [key, value] : in.query) {
    if (key == "socket")
      connection.socket = value;
    else if (key == "ssl-ca")
      connection.tls.ca = value;
    else if (key == "ssl-cert")
      connection.tls.certificate = value;
    else if (key == "ssl-key")
      connection.tls.key = value;
    else
      in.refuse("has an unknown parameter " + printable(key)
                + "; use table, tokens, history, layout, durability, socket, "
                  "password-file, ssl-mode, ssl-ca, ssl-cert or ssl-key");
    if (key == "ssl-ca" && value.empty())
      in.refuse("has an empty ssl-ca; name the file of the CA certificate");
    in.show(key, value);
  }
}

source_parts configure_mysql(const std::string& text,
                             const backend::store_options& given) {
  url_reader in{text, given};
  mysql_options options;
  auto locks = in.take_lock_columns();
  in.take_table(dialect::mysql, options);
  auto& connection = options.connection;
  connection.durable = !in.take_switch("durability", "full", "none");
  connection.timeout = in.timeout();
  connection.login = in.take_login();
  connection.has_password = in.password.has_value();
  connection.secrets = {in.password.value_or("")};
  auto database = in.database("mysql://user@host/database");
  add_address(in, connection);
  if (database.empty())
    in.refuse("names no database; write mysql://user@host/database");
  if (database.contains('/'))
    in.refuse("has a / in its database name" + socket_advice(in.scheme));
  connection.database = database;
  add_parameters(in, connection);
  options.display = in.display("mysql://" + in.shown_user() + in.hosts + "/"
                               + percent_encode(database));
  if (locks)
    return mysql_locks(options, *locks);
  return checked_by(
    [options](backend::store& session, bool) {
      return check_mysql_schema(options, mysql_connection_of(session));
    },
    {.display = options.display,
     .table = options.table.plain(),
     .open = [options] { return make_mysql_store(options); },
     .apply_schema = [options] { return apply_mysql_schema(options); },
     .statements = schema_statements(dialect::mysql, options.table),
     .login = connection.login,
     .open_transfer = [options] { return make_mysql_transfer(options); }});
}

std::string libmariadb_version() {
  return mysql_get_client_info();
}

/// Whether a SOCI backend is a library that uses Oracle's client, as on Ubuntu.
/// Its connections have another layout than those of libmariadb.
bool uses_other_client(const soci::details::session_backend& backend) {
  return symbol_beside(&typeid(backend), "mysql_init") != nullptr
         && symbol_beside(&typeid(backend), "mariadb_get_infov") == nullptr;
}

std::string mysql_url_of(soci::session& sql) {
  if (uses_other_client(*sql.get_backend()))
    throw invalid_input{"the SOCI session uses libmysqlclient, whose login "
                        "leasehold cannot read; use a store URL"};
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
    throw invalid_input{
      "the SOCI session is encrypted, but names no CA; open it "
      "with sslca=FILE, or use a store URL"};
  for (auto [key, value] : {std::pair{"socket=", conn.unix_socket},
                            {"ssl-ca=", conn.options.ssl_ca},
                            {"ssl-cert=", conn.options.ssl_cert},
                            {"ssl-key=", conn.options.ssl_key}})
    if (!encoded(value).empty())
      result += key + encoded(value) + "&";
  // SOCI does not check the name, and the program cannot edit this URL.
  if (conn.options.ssl_ca != nullptr)
    result += "ssl-mode=verify-ca&";
  return result;
}

} // namespace

LEASEHOLD_STORE_LINK(mysql) {
  static constexpr store_client client{configure_mysql, "libmariadb",
                                       libmariadb_version, mysql_url_of};
  link_client("mysql", client);
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// Reads postgresql:// URLs.
#include "leasehold/identifier.hpp"
#include "leasehold/postgres/postgres_store.hpp"
#include "leasehold/session/first_session.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/url/postgres_authority.hpp"
#include "leasehold/url/socket_advice.hpp"
#include "leasehold/url/url_reader.hpp"

#include <array>
#include <chrono>
#include <memory>

namespace leasehold::internal {

namespace {

bool is_libpq_key(const std::string& key) {
  return options_in(PQconndefaults()).contains(key);
}

/// Refuses an unknown parameter that follows a password, with an error that
/// does not name the parameter. An unescaped & turns the rest of a password
/// into parameters, so the name could be part of the password.
void check_password(const url_reader& in) {
  constexpr std::array<std::string_view, 10> ours{
    "password-file", "tokens", "history",    "table",        "wake",
    "durability",    "layout", "key-column", "owner-column", "expires-column"};
  auto follows_secret = false;
  for (auto& [key, value] : in.query) {
    follows_secret = follows_secret || is_secret_parameter(key);
    if (follows_secret && !is_libpq_key(key) && !is_one_of(key, ours))
      in.refuse("has an & in its password, or an unknown parameter after it; "
                "inside a password write %26 for &");
  }
}

/// The libpq parameters that take one of a few words, with those words.
constexpr std::pair<std::string_view, const char*> known_words[]{
  {"sslmode", "disable allow prefer require verify-ca verify-full"},
  {"gssencmode", "disable prefer require"},
  {"channel_binding", "disable prefer require"},
  {"target_session_attrs",
   "any read-write read-only primary standby prefer-standby"},
  {"keepalives", "0 1"},
  {"sslcompression", "0 1"},
  {"sslsni", "0 1"},
};

constexpr std::array<std::string_view, 5> known_numbers{
  "connect_timeout", "tcp_user_timeout", "keepalives_idle",
  "keepalives_interval", "keepalives_count"};

/// Finds errors that libpq would report only when it connects.
void check_parameter(const url_reader& in, const std::string& key,
                     const std::string& value) {
  if (!is_libpq_key(key))
    in.refuse("has a parameter " + printable(key)
              + ", which neither leasehold nor libpq knows"
              + (key.contains("sock") ? socket_advice(in.scheme) : ""));
  auto label = "has " + key + "=" + printable(value);
  for (auto [name, words] : known_words)
    if (name == key && !is_one_of(value, split(words, ' ')))
      in.refuse(label + "; use one of " + words);
  if (is_one_of(key, known_numbers) && (!is_digits(value) || value.size() > 9))
    in.refuse(label + "; it takes a whole number");
  if (key == "port")
    for (auto& port : split_list(value, ','))
      in.check_port(port);
}

/// The settings that libpq takes from a URI, a service file and its variables.
std::map<std::string, std::string> settings_of(const std::string& uri) {
  // Only a connection knows them. With these hosts, it fails before it begins.
  const std::unique_ptr<PGconn, decltype(&PQfinish)> conn{
    PQconnectStart((uri + "host=a,b&hostaddr=c").c_str()), PQfinish};
  return options_in(PQconninfo(conn.get()));
}

/// Passes the remaining parameters on to libpq, with our defaults.
void add_parameters(url_reader& in, connection_options& connection) {
  auto add = [&](const std::string& key, const std::string& value) {
    connection.uri += key + "=" + percent_encode(value) + "&";
  };
  std::string ca;
  for (auto& [key, value] : in.query) {
    // JDBC's spelling, which libpq accepts too.
    if (key == "ssl" && value == "true") {
      key = "sslmode";
      value = "require";
    }
    check_parameter(in, key, value);
    in.show(key, value);
    if (is_secret_parameter(key))
      connection.secrets.push_back(value);
    if (key != "client_encoding")
      add(key, value);
    if (key == "sslrootcert")
      ca = value;
  }
  auto settings = settings_of(connection.uri);
  auto& mode = settings["sslmode"];
  if (!ca.empty())
    add("sslmode", mode = checking_sslmode(in, ca, mode));
  if (settings["sslrootcert"] == "system" && mode == "verify-full")
    add("sslrootcert", system_sslrootcert(in, PQlibVersion()));
  auto timeout
    = std::chrono::ceil<std::chrono::milliseconds>(connection.timeout);
  if (!in.has("tcp_user_timeout"))
    add("tcp_user_timeout", std::to_string(timeout.count()));
  if (!in.has("fallback_application_name"))
    add("fallback_application_name", "leasehold");
  connection.uri += "client_encoding=UTF8";
}

source_parts postgres_leases(const postgres_options& options) {
  return checked_by(
    [options](backend::store& session, bool is_brief) {
      return check_postgres_schema(options, postgres_connection_of(session),
                                   is_brief);
    },
    {.display = options.display,
     .table = options.table.plain(),
     .open = [options] { return make_postgres_store(options); },
     .apply_schema = [options] { return apply_postgres_schema(options); },
     .statements = postgres_schema_statements(options),
     .login = options.connection.login,
     .open_transfer = [options] { return make_postgres_transfer(options); }});
}

source_parts configure_postgres(const std::string& text,
                                const backend::store_options& given) {
  url_reader in{text, given, true};
  check_password(in);
  postgres_options options;
  auto locks = in.take_lock_columns();
  in.take_table(dialect::postgres, options);
  options.notify = !in.take_switch("wake", "notify", "poll");
  auto& connection = options.connection;
  connection.durable = !in.take_switch("durability", "full", "none");
  connection.login = in.take_login();
  connection.table = options.table;
  connection.timeout = in.timeout();
  auto database = in.database("postgresql://user@host/database");
  if (database.contains('/'))
    in.refuse("has a / in its database name" + socket_advice(in.scheme));
  auto login = percent_encode(in.user.value_or(""));
  if (in.password) {
    login += ":" + percent_encode(*in.password);
    connection.secrets.push_back(*in.password);
  }
  auto location = in.hosts + "/" + percent_encode(database);
  connection.uri
    = "postgresql://" + login + (in.user ? "@" : "") + location + "?";
  add_parameters(in, connection);
  options.display = in.display("postgresql://" + in.shown_user() + location);
  if (in.has("service")
      || postgres_connection::hosts_of(connection).size() > 1) {
    connection.pin = std::make_shared<identity_pin>();
    connection.identity_sql
      = locks ? lock_sql(dialect::postgres, options.table, *locks)
                  .render("identity_of_locks")
              : sql_text{dialect::postgres, options.table}.render("identity");
  }
  auto result
    = locks ? postgres_locks(options, *locks) : postgres_leases(options);
  result.pin = connection.pin;
  if (result.pin)
    // Any operation compares the hosts first, and this one changes nothing.
    result.inspect = [open = result.open] {
      auto op = operation::read(token_access::make("-", "-", 1, 0));
      auto got = open()->execute({&op, 1}).front();
      return got.also == ec::config_invalid ? result_of<backend::failure>(got)
                                            : backend::failure{};
    };
  return result;
}

std::string libpq_version() {
  auto number = PQlibVersion();
  // A program that loads libpq on demand reports 0 if the library is missing.
  if (number == 0)
    return "unavailable";
  return std::to_string(number / 10000) + '.' + std::to_string(number % 10000);
}

} // namespace

LEASEHOLD_STORE_LINK(postgresql) {
  static constexpr store_client client{configure_postgres, "libpq",
                                       libpq_version, postgres_url_of};
  link_client("postgresql", client);
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/soci/soci_tls.hpp"

#include "leasehold/sql/mysql_certificate.hpp"
#include "leasehold/sql/refusal_texts.hpp"
#include "leasehold/support/loaded_function.hpp"
#include "leasehold/url/postgres_authority.hpp"

#include <array>
#include <cstdlib>
#include <typeinfo>

namespace leasehold::internal {

namespace {

/// The last value of `key`, without its quotes and escapes.
std::string unquoted_value(const url& where, std::string_view key) {
  std::string_view given;
  for (const auto& item : where.query)
    if (item.first == key)
      given = item.second;
  if (given.size() > 1 && (given.front() == '\'' || given.front() == '"'))
    given = given.substr(1, given.size() - 2);
  std::string result;
  for (std::size_t i = 0; i < given.size(); ++i)
    result += given[i] == '\\' && i + 1 < given.size() ? given[++i] : given[i];
  return result;
}

void set_value(url& where, const std::string& key, const std::string& value) {
  std::erase_if(where.query, [&](auto& x) { return x.first == key; });
  where.query.emplace_back(key, value);
}

void fix_postgres_tls(url_reader& in, int (*libpq_version)()) {
  auto ca = unquoted_value(in, "sslrootcert");
  auto mode = unquoted_value(in, "sslmode");
  // A service file overrides the variables, and only libpq can read it.
  auto has_service = in.has("service") || std::getenv("PGSERVICE") != nullptr;
  if (!in.has("sslmode") && !has_service)
    mode = environment_value("PGSSLMODE");
  if (!ca.empty())
    set_value(in, "sslmode", mode = checking_sslmode(in, ca, mode));
  else if (!has_service)
    ca = environment_value("PGSSLROOTCERT");
  if (ca == "system" && mode == "verify-full")
    set_value(in, "sslrootcert",
              '\'' + system_sslrootcert(in, libpq_version()) + '\'');
}

soci_tls take_mysql_tls(url_reader& in) {
  auto has_ca = in.has("sslca");
  if (in.has("ssl-mode") && !has_ca)
    in.refuse("has ssl-mode, but no sslca; add sslca=FILE, or use a mysql:// "
              "URL");
  auto takes_any_name
    = in.take_switch("ssl-mode", "verify-identity", "verify-ca");
  auto host = unquoted_value(in, "host");
  // For localhost, the client uses a Unix socket, which has no name.
  if (!has_ca || takes_any_name || host == "localhost")
    host.clear();
  if (host.ends_with('.'))
    host.pop_back();
  return {has_ca || in.has("sslcert") || in.has("sslkey"), host};
}

/// The first members of MARIADB_PVIO, to which a MYSQL begins with a pointer.
struct mariadb_transport {
  std::array<void*, 3> buffers;
  std::size_t cache_size;
  std::array<int, 5> settings;
  const mariadb_tls* tls;
  const void* connection;
};

/// The only member of SOCI's backend for MySQL, whose header we may lack.
void* mysql_handle_of(const soci::details::session_backend& backend) {
  const auto* bytes = reinterpret_cast<const char*>(&backend);
  return *reinterpret_cast<void* const*>(bytes + sizeof backend);
}

} // namespace

fallible<> check_soci_files(const url& where) {
  if (where.hosts == "postgresql")
    return check_tls_file("sslrootcert", unquoted_value(where, "sslrootcert"));
  if (where.hosts != "mysql")
    return {};
  for (const auto* key : {"sslca", "sslcert", "sslkey"})
    if (auto checked = check_tls_file(key, unquoted_value(where, key));
        !checked)
      return checked;
  return {};
}

soci_tls take_soci_tls(url_reader& in, int (*libpq_version)()) {
  if (in.hosts == "postgresql")
    fix_postgres_tls(in, libpq_version);
  return in.hosts == "mysql" ? take_mysql_tls(in) : soci_tls{};
}

fallible<> soci_tls::check(soci::session& sql) const {
  if (!is_required)
    return {};
  const auto& backend = *sql.get_backend();
  auto find = [&]<class Function>(Function*& function, const char* symbol) {
    function = reinterpret_cast<Function*>(
      symbol_beside(&typeid(backend), private_prefix() + symbol));
    return function != nullptr;
  };
  auto* handle = mysql_handle_of(backend);
  const char* (*cipher_of)(void*) = nullptr;
  if (!find(cipher_of, "mysql_get_ssl_cipher") || cipher_of(handle) == nullptr)
    return fail_with(ec::config_invalid, missing_tls_text);
  if (name.empty())
    return {};
  const auto* transport = *static_cast<const mariadb_transport* const*>(handle);
  if (void (*of_mariadb)() = nullptr;
      !find(of_mariadb, "mariadb_get_infov") || transport->connection != handle)
    return fail_with(
      ec::config_invalid,
      "cannot check the name in the server's certificate with this client "
      "library; use a mysql:// URL, or add ssl-mode=verify-ca");
  if (const auto* fault
      = fault_of_certificate(*transport->tls, name.c_str(), find))
    return fail_with(ec::config_invalid, fault + wrong_name_advice(name));
  return {};
}

} // namespace leasehold::internal

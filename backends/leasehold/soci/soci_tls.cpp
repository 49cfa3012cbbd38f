// SPDX-License-Identifier: Apache-2.0
#include "leasehold/soci/soci_tls.hpp"

#include "leasehold/sql/mysql_certificate.hpp"
#include "leasehold/support/loaded_function.hpp"
#include "leasehold/url/postgres_authority.hpp"

#include <array>
#include <cstdlib>
#include <stdexcept>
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

void fix_sslmode(url_reader& in) {
  auto ca = unquoted_value(in, "sslrootcert");
  if (ca.empty())
    return;
  auto mode = unquoted_value(in, "sslmode");
  // A service file overrides the variable, and only libpq can read it.
  if (!in.has("sslmode") && !in.has("service")
      && std::getenv("PGSERVICE") == nullptr) {
    const auto* variable = std::getenv("PGSSLMODE");
    const auto* usual = ca == "system" ? "verify-full" : "";
    mode = variable != nullptr ? variable : usual;
  }
  mode = checking_sslmode(in, ca, mode);
  std::erase_if(in.query, [](auto& x) { return x.first == "sslmode"; });
  in.query.emplace_back("sslmode", mode);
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

soci_tls take_soci_tls(url_reader& in) {
  if (in.hosts == "postgresql")
    fix_sslmode(in);
  return in.hosts == "mysql" ? take_mysql_tls(in) : soci_tls{};
}

void soci_tls::check(soci::session& sql) const {
  if (!is_required)
    return;
  const auto& backend = *sql.get_backend();
  auto find = [&]<class Function>(Function*& function, const char* symbol) {
    function = reinterpret_cast<Function*>(
      symbol_beside(&typeid(backend), private_prefix() + symbol));
    return function != nullptr;
  };
  auto* handle = mysql_handle_of(backend);
  const char* (*cipher_of)(void*) = nullptr;
  if (!find(cipher_of, "mysql_get_ssl_cipher") || cipher_of(handle) == nullptr)
    throw std::runtime_error{missing_tls_text};
  if (name.empty())
    return;
  const auto* transport = *static_cast<const mariadb_transport* const*>(handle);
  if (void (*of_mariadb)() = nullptr;
      !find(of_mariadb, "mariadb_get_infov") || transport->connection != handle)
    throw std::runtime_error{
      "cannot check the name in the server's certificate with this client "
      "library; use a mysql:// URL, or add ssl-mode=verify-ca"};
  if (const auto* fault
      = fault_of_certificate(*transport->tls, name.c_str(), find))
    throw std::runtime_error{fault + wrong_name_advice(name)};
}

} // namespace leasehold::internal

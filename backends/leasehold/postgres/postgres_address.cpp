// SPDX-License-Identifier: Apache-2.0
//
// Builds the store URL for the database and the user of a program's own SOCI
// session.
#include "leasehold/postgres/postgres_store.hpp"
#include "leasehold/support/text.hpp"

#include <soci/postgresql/soci-postgresql.h>
#include <soci/soci.h>

#include <cstdlib>
#include <memory>
#include <new>

namespace leasehold::internal {

namespace {

/// The settings of the session that affect name lookup and privileges, as the
/// value of libpq's `options`.
std::string own_settings(soci::session& sql, std::string_view login) {
  std::string role;
  std::string path;
  std::string source;
  sql << "select current_user, setting, source from pg_settings"
         " where name = 'search_path'",
    soci::into(role), soci::into(path), soci::into(source);
  auto option = [](const std::string& name, std::string_view value) {
    auto result = " -c " + name + "=";
    for (auto c : value)
      result
        .append(c == '\\' || static_cast<unsigned char>(c) <= ' ' ? "\\" : "")
        .push_back(c);
    return result;
  };
  return (role == login ? "" : option("role", role))
         + (source == "session" ? option("search_path", path) : "");
}

} // namespace

std::string postgres_url_of(soci::session& sql) {
  auto* conn
    = static_cast<soci::postgresql_session_backend*>(sql.get_backend())->conn_;
  auto settings = own_settings(sql, PQuser(conn));
  std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> all{
    PQconninfo(conn), PQconninfoFree};
  if (!all)
    throw std::bad_alloc{};
  auto result = "postgresql:///" + percent_encode(PQdb(conn)) + "?";
  auto is_checked = is_one_of(options_in(PQconninfo(conn))["sslmode"],
                              {"require", "verify-ca", "verify-full"});
  for (auto* pos = all.get(); pos->keyword != nullptr; ++pos) {
    std::string key = pos->keyword;
    std::string value = pos->val != nullptr ? pos->val : "";
    if (key == "options")
      value += settings;
    // A value that equals libpq's default is left out, unless an environment
    // variable would then override it.
    auto is_default = pos->compiled != nullptr && value == pos->compiled
                      && (!pos->envvar || !std::getenv(pos->envvar));
    // A CA that only the environment names stays there, because a URL with a
    // CA needs a mode that checks it.
    if (const auto* ca = std::getenv("PGSSLROOTCERT"); key == "sslrootcert")
      is_default = ca != nullptr && value == ca && !is_checked;
    if (!value.empty() && !is_default && key != "dbname")
      result += key + "=" + percent_encode(value) + "&";
  }
  return result;
}

} // namespace leasehold::internal

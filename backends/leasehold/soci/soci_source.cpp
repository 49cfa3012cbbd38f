// SPDX-License-Identifier: Apache-2.0
//
// Reads soci: URLs.
#include "leasehold/soci/soci_login.hpp"
#include "leasehold/soci/soci_table.hpp"
#include "leasehold/soci/soci_tls.hpp"
#include "leasehold/sql/refusal_texts.hpp"
#include "leasehold/support/full_store.hpp"
#include "leasehold/support/loaded_function.hpp"
#include "leasehold/support/no_fork.hpp"
#include "leasehold/url/connection_string.hpp"
#include "leasehold/url/drivers.hpp"
#include "leasehold/url/sqlite_path.hpp"
#include "leasehold/url/url_login.hpp"

#include <soci/version.h>
#include <unistd.h>

namespace leasehold::internal {

namespace {

soci_options take_soci_options(url_reader& in) {
  soci_options result;
  for (std::string key : {"layout", "pass"})
    if (in.has(key))
      in.refuse("has " + key
                + (key == "pass" ? "=; write password="
                                 : "=, which this store lacks; remove it"));
  in.take_table(dialect::mysql, result);
  result.durable = !in.take_switch("durability", "full", "none");
  result.login = in.take_login();
  result.timeout = in.timeout();
  return result;
}

/// The path or the `file:` URI of the SQLite file in a connection string.
std::string file_in(const url& where) {
  std::string result;
  for (auto& [key, value] : where.query)
    if (is_one_of(key, {"db", "dbname"}))
      result = replace_all(value, "\"", "");
    else if (key.empty())
      result.append(result.empty() ? "" : " ").append(value);
  return result;
}

/// The path in file:PATH or file://HOST/PATH, which may have a ? or # after it.
std::string path_in_file_uri(std::string_view uri) {
  take_until(uri, ":");
  uri = uri.substr(0, uri.find_first_of("?#"));
  if (uri.starts_with("//"))
    uri.remove_prefix(std::min(uri.find('/', 2), uri.size()));
  return percent_decode(uri);
}

void take_sqlite_file(url_reader& in, soci_options& options) {
  auto given = file_in(in);
  options.is_file_uri = given.starts_with("file:");
  options.file = options.is_file_uri ? path_in_file_uri(given) : given;
  if (!options.is_file_uri && given.contains('?')
      && ::access(given.c_str(), F_OK) != 0)
    in.refuse("has a ? in the name of its file; write a blank before each "
              "parameter, as in \"db=leases.db table=jobs\"");
  options.has_single_mount = take_single_mount(in, options.file);
}

/// Loads a SOCI backend. It is never unloaded, because a call may outlive main.
const soci::backend_factory& factory_of(const std::string& name) {
  const no_fork scope;
  static std::mutex mtx;
  static auto& all = *new std::map<std::string, soci::connection_parameters>;
  std::lock_guard guard{mtx};
  // The tarball and the Python wheel bundle their backends, with a prefix in
  // the names of files and functions.
  if (auto prefix = private_prefix(); !prefix.empty()) {
    auto file = prefix + "libsoci_" + name + ".so."
                + std::to_string(SOCI_VERSION / 100000) + '.'
                + std::to_string(SOCI_VERSION / 100 % 1000);
    if (auto* library = ::dlopen(file.c_str(), RTLD_NOW))
      if (auto* get = ::dlsym(library, (prefix + "factory_" + name).c_str()))
        return *reinterpret_cast<const soci::backend_factory* (*)()>(get)();
  }
  return *all.try_emplace(name, name, "").first->second.get_factory();
}

/// As PQlibVersion; 0 if SOCI's backend for PostgreSQL is missing.
int libpq_version_of_soci() try {
  const std::string name = "postgresql";
  const auto& factory = factory_of(name);
  auto* version = reinterpret_cast<int (*)()>(
    symbol_beside(&typeid(factory), private_prefix() + "PQlibVersion"));
  return version != nullptr ? version() : 0;

} catch (const soci::soci_error&) {

  return 0;
}

/// Converts a connection string for PostgreSQL into a URI if SOCI would misread
/// a value. SOCI 4.0 splits the string at each blank, even within quotes. SOCI
/// 4.1 knows quotes, but no backslash that escapes one.
std::string as_soci_reads_it(const std::string& backend, std::string text) {
  constexpr char misread = SOCI_VERSION < 400100 ? ' ' : '\\';
  if (backend != "postgresql")
    return text;
  auto words = parse_connection_string(backend + "://" + text);
  auto is_misread = [](auto& x) { return x.second.contains(misread); };
  if (!words || std::ranges::none_of(words->query, is_misread))
    return text;
  std::vector<std::string> parameters;
  for (auto& [key, given] : words->query) {
    std::size_t quote
      = given.starts_with('\'') || given.starts_with('"') ? 1 : 0;
    std::string value;
    for (auto i = quote; i + quote < given.size(); ++i)
      value += given[i] == '\\' ? given[++i] : given[i];
    parameters.push_back(key + '=' + percent_encode(value));
  }
  return "postgresql://?" + join(parameters, "&");
}

std::string server_in(const url& where) {
  std::string result = "soci:";
  for (auto& [key, value] : where.query)
    if (is_one_of(key, {"host", "port", "unix_socket"}))
      result.append(value).push_back(' ');
  return result;
}

/// Returns the server's message if it has refused the login.
std::string open_by_name(soci::session& sql, soci_logins& logins,
                         const lasting_refusals& refusals, const url& where,
                         const credentials& who) try {
  logins.open(sql, factory_of(where.hosts),
              as_soci_reads_it(where.hosts, connection_string(where, who)));
  return {};

} catch (const soci::soci_error& e) {

  auto text = soci_message(e);
  for (auto& word : split_list(who.password, ' '))
    text = without_secret(std::move(text), word);
  if (auto checked = check_soci_files(where); !checked)
    throw refusals.error(text + "; " + checked.error().detail);
  auto has_several_hosts
    = parameter_of(where, "host").value_or("").contains(',');
  switch (classify_soci_login(e, has_several_hosts)) {
    case login_fault::lasting:
      if (where.hosts != "mysql")
        throw refusals.error(with_postgres_advice(text));
      throw refusals.error(text
                           + "; check dbname=, sslca=, sslcert= and sslkey=");
    case login_fault::misconfigured:
      throw session_error{ec::store_failed,
                          text
                            + (text.contains("shared library")
                                 ? "; install SOCI's backend for " + where.hosts
                                 : "; check the connection string"),
                          ec::config_invalid};
    case login_fault::refused:
      return text + "; check user= and password="
             + (where.hosts == "mysql"
                  ? ", and add sslca=FILE if the server demands TLS"
                  : "");
    case login_fault::full:
      text += connection_limit_advice;
      break;
    case login_fault::outage:
      break;
  }
  throw std::runtime_error{text};
}

/// Judges the failures of a program's own function that opens a session.
std::function<void(soci::session&)>
with_lasting_refusals(std::function<void(soci::session&)> open,
                      std::shared_ptr<lasting_refusals> refusals) {
  return [open = std::move(open),
          refusals = std::move(refusals)](soci::session& sql) {
    try {
      open(sql);
    } catch (const soci::soci_error& e) {
      auto fault = classify_soci_login(e, false);
      if (fault == login_fault::outage || fault == login_fault::full)
        throw;
      throw refusals->error(soci_message(e));
    }
  };
}

source_parts configure_soci(const std::string& text,
                            const backend::store_options& given) try {
  url_reader in{text, given, true};
  auto of = soci_dialect_of(in.hosts);
  auto display = shown_connection_string(in);
  auto options = take_soci_options(in);
  options.display = std::move(display);
  if (in.hosts == "sqlite3")
    take_sqlite_file(in, options);
  for (auto& [key, value] : in.query)
    if (!key.empty() && !of.keys.empty() && !is_one_of(key, of.keys))
      in.refuse("has an unknown key " + printable(key) + "; use "
                + join(of.keys) + ", table or history");
  // `reconnect` is dropped, because the client would continue a transaction in
  // a new session, without the locks of the old one.
  if (std::erase_if(in.query, [](auto& x) { return x.first == "reconnect"; }))
    options.url_warning = "reconnect= has no effect, because the store "
                          "connects again by itself; remove it from the URL";
  auto tls = take_soci_tls(in, libpq_version_of_soci);
  // The client library gets the longer timeout of `schema apply`, because an
  // import needs more time than other calls.
  for (auto& word :
       split_list(with_timeouts(of.defaults, apply_timeout(in.timeout())), ' '))
    if (auto at = word.find('='); !in.has(word.substr(0, at)))
      in.query.emplace_back(word.substr(0, at), word.substr(at + 1));
  options.open
    = [where = url{in}, login = options.login, tls, refusals = options.refusals,
       logins = std::make_shared<soci_logins>(in.hosts, server_in(in))](
        soci::session& sql) {
        auto refusal = login->log_in(
          [&](auto& who) {
            return open_by_name(sql, *logins, *refusals, where, who);
          },
          [](std::string& x) { return x.empty() ? nullptr : &x; });
        if (!refusal.empty())
          throw session_error{ec::store_failed, refusal};
        if (auto checked = tls.check(sql); !checked)
          throw refusals->error(checked.error().detail);
      };
  auto result = soci_parts(options);
  result.statements = soci_schema(of, options.table);
  return result;

} catch (const session_error& e) {

  throw invalid_input{std::string{"store URL soci: "} + e.what()};
}

} // namespace

backend::soci_dialect soci_dialect_of(const std::string& name) {
  if (auto found = backend::find_soci_dialect(name))
    return *found;
  throw session_error{ec::store_failed,
                      "the backend " + printable(name)
                        + " has no dialect; use postgresql, mysql, sqlite3 or "
                          "firebird, or in C++ call add_soci_dialect",
                      ec::config_invalid};
}

LEASEHOLD_STORE_LINK(soci) {
  static constexpr store_client client{configure_soci};
  link_client("soci", client);
}

} // namespace leasehold::internal

leasehold::backend::store_source
leasehold::backend::soci_source(std::function<void(soci::session&)> open,
                                store_options options,
                                std::string_view parameters) {
  internal::url_reader in{"soci:function://" + std::string{parameters},
                          options};
  auto own = internal::take_soci_options(in);
  own.has_single_mount = internal::take_single_mount(in, "");
  if (!in.query.empty() || !open)
    in.refuse("needs a function, and no parameters but table, history, "
              "durability and single-mount");
  own.open = internal::with_lasting_refusals(
    internal::with_paced_logins(std::move(open)), own.refusals);
  own.display = "soci:";
  return {internal::soci_parts(own), "soci", std::move(options)};
}

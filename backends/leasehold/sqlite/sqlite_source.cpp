// SPDX-License-Identifier: Apache-2.0
//
// Reads sqlite: URLs. A typo in a path would create a second file, and with it
// a second holder of every lease, so likely typos are refused.
#include "leasehold/identifier.hpp"
#include "leasehold/sqlite/sqlite_api.hpp"
#include "leasehold/sqlite/sqlite_spare.hpp"
#include "leasehold/sqlite/sqlite_store.hpp"
#include "leasehold/transaction/routines.hpp"
#include "leasehold/url/url_reader.hpp"

#include <soci/soci.h>

#include <climits>
#include <filesystem>
#include <system_error>

namespace leasehold::internal {

namespace {

[[noreturn]] void refuse_path(const std::string& what) {
  throw invalid_url{"store URL sqlite: " + what};
}

void check_start_of_path(std::string_view text) {
  constexpr std::string_view start = "sqlite:";
  text.remove_prefix(start.size());
  if (text.starts_with("~/"))
    refuse_path("starts with ~, but HOME is not set to a directory; write the "
                "whole path, as in sqlite:///home/ann/leases.db");
  if (!text.starts_with("//") || text.starts_with("///")
      || text.starts_with("//?") || text.size() == 2)
    return;
  auto path = std::string{text.substr(2, text.find('?') - 2)};
  // The path is not shown if it looks like the URL of a server, which may
  // contain a password.
  if (path.find_first_of("@:#") != std::string::npos
      || printable(path).size() != path.size() + 2)
    path = "leases.db";
  if (path.starts_with("~/"))
    refuse_path("has two slashes before ~; write sqlite:" + path);
  refuse_path("has two slashes before its path; an absolute path needs three "
              "slashes, as in sqlite:///"
              + path + ", and a relative one none, as in sqlite:" + path);
}

/// Whether a file of exactly that name exists.
bool names_a_file(std::string_view url) {
  std::string problem;
  std::error_code failed;
  auto parts = parse_url(url, problem);
  return parts && std::filesystem::exists(parts->path, failed);
}

/// Whether the file name is an unexpanded variable, such as `$DB`.
bool has_variable(std::string_view url) {
  auto path = url.substr(0, url.find('?'));
  auto name = path.substr(path.find_last_of("/:") + 1);
  return name.starts_with('$') || name.find("${") != std::string_view::npos;
}

source_parts configure_file(const std::string& text,
                            const backend::store_options& given) {
  url_reader in{text, given};
  sqlite_options options;
  auto locks = in.take_lock_columns();
  in.take_table(dialect::sqlite, options);
  if (!in.query.empty())
    in.refuse("has an unknown parameter; use table, tokens, history or layout");
  if (in.path.empty() || in.path.ends_with('/'))
    in.refuse("names no file");
  if (in.path == ":memory:")
    in.refuse("needs a file; use memory: to keep leases in memory");
  std::error_code failed;
  options.path = std::filesystem::absolute(in.path, failed);
  if (failed)
    in.refuse("is relative, but there is no working directory");
  if (options.path.find('"') != std::string::npos)
    in.refuse("has a double quote in its path, which is not supported");
  options.timeout = given.timeout;
  options.clock = given.clock;
  options.display = in.display((in.has_authority ? "sqlite://" : "sqlite:")
                               + percent_encode(in.path, "/"));
  if (locks)
    return sqlite_locks(options, *locks);
  options.spare = std::make_shared<sqlite_spare>();
  return {options.display,
          options.table.plain(),
          [options] { return make_sqlite_store(options); },
          [options] { return check_sqlite_schema(options); },
          [options] { return apply_sqlite_schema(options); },
          schema_statements(dialect::sqlite, options.table),
          nullptr,
          nullptr,
          nullptr,
          [options] { return make_sqlite_transfer(options); }};
}

source_parts configure_sqlite(const std::string& text,
                              const backend::store_options& given) {
  check_start_of_path(text);
  if (has_variable(text) && !names_a_file(text))
    refuse_path("has an unexpanded variable as its file name; write the path "
                "itself (or %24 for a literal $)");
  auto file = strip_typos(text);
  if (file.url == text || text.size() >= PATH_MAX || names_a_file(text))
    return configure_file(text, given);
  auto corrected = configure_sqlite(tidy_url(file.url), given);
  if (!file.is_certain)
    refuse_path(
      "has a likely typo in its path; write " + corrected.display
      + " (or percent-encode the character if it is part of the name)");
  return corrected;
}

std::string sqlite_version() {
  return sqlite_api::sqlite3_libversion();
}

std::string sqlite_url_of(soci::session& sql) {
  auto* native = static_cast<soci::sqlite3_session_backend*>(sql.get_backend());
  auto* path = sqlite_api::sqlite3_db_filename(native->conn_, "main");
  if (path == nullptr || *path == '\0')
    throw invalid_url{"the SOCI session is on a SQLite database without a "
                      "file, which no other session can reach; open a file, or "
                      "use the store URL memory:"};
  return "sqlite://" + percent_encode(path, "/") + "?";
}

} // namespace

LEASEHOLD_STORE_LINK(sqlite) {
  static constexpr store_client client{configure_sqlite, "sqlite",
                                       sqlite_version, sqlite_url_of};
  link_client("sqlite", client);
}

} // namespace leasehold::internal

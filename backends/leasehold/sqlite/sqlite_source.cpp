// SPDX-License-Identifier: Apache-2.0
//
// Reads sqlite: URLs.
#include "leasehold/sqlite/sqlite_spare.hpp"
#include "leasehold/sqlite/sqlite_store.hpp"
#include "leasehold/transaction/routines.hpp"
#include "leasehold/url/sqlite_path.hpp"

#include <soci/soci.h>

#include <filesystem>
#include <system_error>

namespace leasehold::internal {

namespace {

source_parts configure_sqlite(const std::string& text,
                              const backend::store_options& given) {
  url_reader in{text, given};
  sqlite_options options;
  auto locks = in.take_lock_columns();
  in.take_table(dialect::sqlite, options);
  if (in.path.empty() || in.path.ends_with('/'))
    in.refuse("names no file");
  if (is_one_of(in.path, {":memory:", "memory:"}))
    in.refuse("needs a file; use memory: to keep leases in memory");
  std::error_code failed;
  options.path = std::filesystem::absolute(in.path, failed);
  if (failed)
    in.refuse("is relative, but there is no working directory");
  if (auto checked = check_sqlite_name(in.encoded_path);
      !checked && !std::filesystem::exists(options.path, failed))
    in.refuse(checked.error().detail);
  options.has_single_mount = take_single_mount(in, options.path);
  if (!in.query.empty())
    in.refuse("has an unknown parameter; use table, tokens, history, layout or "
              "single-mount");
  if (options.path.contains('"'))
    in.refuse("has a double quote in its path, which is not supported");
  options.timeout = in.timeout();
  options.clock = given.clock;
  options.display = in.display((in.has_authority ? "sqlite://" : "sqlite:")
                               + percent_encode(in.path, "/"));
  if (locks)
    return sqlite_locks(options, *locks);
  options.spare = std::make_shared<sqlite_spare>();
  return {.display = options.display,
          .table = options.table.plain(),
          .open = [options] { return make_sqlite_store(options); },
          .check_schema = [options] { return check_sqlite_schema(options); },
          .apply_schema = [options] { return apply_sqlite_schema(options); },
          .statements = schema_statements(dialect::sqlite, options.table),
          .open_transfer = [options] { return make_sqlite_transfer(options); }};
}

std::string sqlite_version() {
  return sqlite_api::sqlite3_libversion();
}

std::string sqlite_url_of(soci::session& sql) {
  auto* native = static_cast<soci::sqlite3_session_backend*>(sql.get_backend());
  auto* path = sqlite_api::sqlite3_db_filename(native->conn_, "main");
  if (path == nullptr || *path == '\0')
    throw invalid_input{
      "the SOCI session is on a SQLite database without a "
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

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/soci/soci_session.hpp"

#include "leasehold/session/kept_signals.hpp"
#include "leasehold/sql/server_errors.hpp"
#include "leasehold/sql/sqlite_file.hpp"
#include "leasehold/sql/sqlite_mount.hpp"

namespace leasehold::internal {

namespace {

/// The file that a session of SQLite has open. It reads nothing from that file.
std::string sqlite_file_of(soci::session& sql) {
  int position = 0;
  std::string name;
  std::string file;
  soci::indicator has_file = soci::i_ok;
  sql << "pragma database_list", soci::into(position), soci::into(name),
    soci::into(file, has_file);
  return file;
}

} // namespace

std::string with_timeouts(std::string_view text, duration timeout) {
  auto ms = timeout.count() / 1000;
  return substitute(text, {{"{ms}", std::to_string(ms)},
                           {"{s}", std::to_string(ms / 1000 + 1)},
                           {"{lock_ms}", std::to_string(ms / 4)},
                           {"{lock_s}", std::to_string(ms / 4000 + 1)}});
}

void soci_session::closer::operator()(soci::statement* x) const noexcept try {
  x->clean_up();
  delete x;

} catch (const std::exception&) {

  // The statement is leaked, because its destructor could throw.
}

void soci_session::closer::operator()(soci::session* x) const noexcept try {
  // Rolls back first. With an open transaction, Firebird's destructor would
  // commit, and ODBC's would throw.
  if (x->get_backend() != nullptr
      && is_one_of(x->get_backend_name(), {"firebird", "odbc"}))
    x->rollback();
  delete x;

} catch (const std::exception&) {

  // The session is leaked, because its destructor could throw.
}

soci_session::soci_session(soci_options given) : options(std::move(given)) {
  const kept_signals scope;
  if (!options.file.empty() && !options.has_single_mount)
    refuse_shared_mount(options.file);
  if (!options.file.empty() && !options.is_file_uri)
    prepare_sqlite_file(options.file, options.creates_file, options.display);
  options.open(*sql);
  dialect = soci_dialect_of(sql->get_backend_name());
  // Only now is the file known that a program's own function has opened.
  if (dialect.backend == "sqlite3" && !options.has_single_mount)
    if (auto file = sqlite_file_of(*sql); !file.empty())
      refuse_shared_mount(file);
  name = options.table.quoted(dialect.quote);
  try {
    for (auto& x : dialect.setup)
      try {
        run(
          with_timeouts(x.substr(x.starts_with('?') ? 1 : 0), options.timeout));
      } catch (const soci::soci_error&) {
        if (!x.starts_with('?'))
          throw;
      }
    learn_server();
    refuse_unfit_server();
    options.refusals->note_connection();
  } catch (const soci::soci_error& e) {
    auto fault = classify_soci_error(e);
    if (fault && fault->is_unsupported)
      throw session_error{ec::store_failed,
                          fault->why.detail + unsupported_advice,
                          ec::config_invalid};
    if (!fault || fault->why.also != ec::not_a_store)
      throw std::runtime_error{soci_message(e)};
    throw session_error{ec::store_failed,
                        fault->why.detail + "; check the path",
                        ec::not_a_store};
  }
}

bool soci_session::execute(soci::statement& stmt, const std::string& text) {
  if (limit_clock::now() > end)
    throw std::runtime_error{std::string{too_late}};
  stmt.alloc();
  stmt.prepare((dialect.backend == "postgresql" ? to_primary : "") + text,
               soci::details::st_one_time_query);
  stmt.define_and_bind();
  return stmt.execute(true);
}

long long soci_session::count_changes(const std::string& text) {
  const std::unique_ptr<soci::statement, closer> stmt{
    new soci::statement{*sql}};
  execute(*stmt, text);
  try {
    return stmt->get_affected_rows();
  } catch (const soci::soci_error&) {
    return -1;
  }
}

void soci_session::begin_probe() {
  // Without the setup, the database's default isolation would apply, and a
  // standby of PostgreSQL refuses the serializable one.
  server.transaction_setup.empty() ? sql->begin() : begin(false);
}

bool soci_session::accepts(const std::string& statement, bool needs_row) try {
  begin_probe();
  auto result = true;
  if (needs_row)
    result = has_row(statement);
  else
    run(filled(statement));
  sql->commit();
  return result;

} catch (const soci::soci_error& e) {

  sql->rollback();
  if (auto fault = classify_soci_error(e); fault && is_outage(fault->why.code))
    throw;
  return false;
}

void soci_session::learn_server() {
  auto kind = dialect.backend;
  if (kind == "odbc"
      && accepts("set transaction isolation level read committed; select "
                 "pg_backend_pid()"))
    kind = "postgresql";
  auto known = soci_server_of(kind);
  known.counts_rows &= kind == dialect.backend;
  if (!known.transaction_setup.empty() && accepts(known.transaction_setup))
    server.transaction_setup = filled(known.transaction_setup);
  known.transaction_setup = server.transaction_setup;
  for (auto* x :
       {&known.is_replica, &known.skips_locked, &known.has_row_security})
    if (!x->empty() && !accepts(*x, x == &known.skips_locked))
      x->clear();
  const std::string no_rows = "select 1 from {table} where 1 = 0";
  relies_on_locks = kind == "sqlite3"
                    || (!known.counts_rows && accepts(no_rows)
                        && !accepts(no_rows + " and lease_record = '0'"));
  no_wait = firebird_no_wait{*sql};
  server = std::move(known);
}

void soci_session::refuse_unfit_server() {
  begin(false);
  std::string risk;
  if (options.durable && !dialect.risk.empty()
      && run(dialect.risk, {}, soci::into(risk)))
    throw session_error{ec::store_failed,
                        "the server has " + risk
                          + ", so a crash loses leases; change that, or accept "
                            "it with durability=none in the URL",
                        ec::config_invalid};
  if (has_row(server.has_row_security)
      && !has_row("select 1 from {table} where lease_key = '0'"))
    throw session_error{ec::store_failed,
                        "row level security hides the rows of table "
                          + options.table.plain()
                          + " from this user; run `alter table " + name
                          + " disable row level security` as its owner"};
  sql->commit();
}

std::string soci_session::filled(const std::string& text) const {
  return substitute(with_timeouts(text, options.timeout),
                    {{"{table}", name},
                     {"{schema}", options.table.schema},
                     {"{base}", options.table.base}});
}

bool soci_session::has_row(const std::string& query) {
  int ignored = 0;
  return !query.empty() && run(filled(query), {}, soci::into(ignored));
}

void soci_session::begin(bool writes) {
  no_wait.begin();
  // PostgreSQL takes both statements in one round trip.
  if (dialect.backend == "postgresql" && dialect.begin.empty())
    return void(run("begin; " + server.transaction_setup));
  writes && !dialect.begin.empty() ? void(run(dialect.begin)) : sql->begin();
  if (!server.transaction_setup.empty())
    run(server.transaction_setup);
}

void soci_session::commit() {
  sql->commit();
  // Checks the connection with a query. An ODBC driver that lost it while
  // freeing a statement has no transaction left, and reports the commit as a
  // success.
  if (dialect.backend == "odbc")
    now();
}

void soci_session::roll_back() noexcept try {
  sql->rollback();

} catch (const std::exception&) {

  // SQLite may have rolled back already. A lost connection shows in the next
  // statement.
}

statement_fault soci_session::diagnose(const std::exception& error) {
  roll_back();
  auto fault = classify_soci_error(error);
  // This tests the connection, unless the server may lack this very query.
  if (!fault || !fault->is_unsupported) {
    begin_probe();
    now();
    sql->commit();
  }
  // The error has no known code, so a query must show whether the table exists.
  if (!fault) {
    fault = {.why = {ec::unavailable, ec::none, soci_message(error)},
             .retry = true};
    if (!accepts("select lease_key from {table} where 1 = 0"))
      fault
        = {.why = {ec::store_failed, ec::schema_missing, fault->why.detail}};
  }
  auto advice = advice_on(*fault);
  fault->why.detail += advice;
  return *fault;
}

std::string soci_session::advice_on(statement_fault& fault) {
  auto& why = fault.why;
  if (why.also == ec::schema_missing
      && accepts("select 1 from {table} where 1 = 0")
      && !accepts("select lease_key from {table} where 1 = 0")) {
    why = {ec::store_failed, ec::not_a_store,
           "table " + options.table.plain() + " is not that of a soci: store"};
    return "; use the URL that its other users have, or add table=NAME";
  }
  if (why.also == ec::schema_missing)
    return (accepts(server.lacks_search_path, true) ? search_path_advice : "")
           + ("; run " + apply_command(options.display));
  if (fault.is_unsupported)
    return unsupported_advice;
  if (fault.locked_row)
    return "; look for an open transaction, or a backup that locks the table";
  if (fault.reconnect && accepts(server.is_replica, true))
    return "; the server is a replica; name its primary in the URL";
  if (fault.is_denial())
    return "; check that the user may select, insert, update and delete in "
           "table "
           + options.table.plain() + ", and apply the schema as its owner";
  return {};
}

std::int64_t soci_session::now() {
  long long result = 0;
  // The backend for MySQL may return no row when the connection is lost.
  if (!run(dialect.now, {}, soci::into(result)))
    throw soci::soci_error{"the connection was lost"};
  // Refuses a server on local time, where a change to daylight saving time
  // would end all leases at once.
  if (dialect.may_be_local
      && std::abs(result - system_store_clock()()) > 1'200'000'000)
    throw session_error{ec::store_failed,
                        "the server's time is more than 20 minutes from our "
                        "UTC; run it with TZ=UTC, and check both clocks",
                        ec::config_invalid};
  return result;
}

} // namespace leasehold::internal

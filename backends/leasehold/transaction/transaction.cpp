// SPDX-License-Identifier: Apache-2.0
#include "leasehold/transaction.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/state_trail.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/transaction/routines.hpp"

#include <soci/soci.h>

#include <optional>

namespace leasehold {

namespace {

using internal::dialect;

/// The state to store; absent for a call that only verifies.
using new_state = std::optional<std::string_view>;

/// Builds the call of a routine, with SOCI's placeholders. Bytes are sent as
/// hex where NUL, the character set or the SQL mode could change them.
sql_statement make_call(dialect kind, const token& tok, new_state state,
                        std::string_view name) {
  auto parsed = parse_table_name(name, kind);
  if (!parsed)
    throw transaction_error{parsed.error().code, parsed.error().detail};
  const auto& table = *parsed;
  if (tok.empty())
    throw transaction_error{ec::invalid_argument,
                            "the token is empty; acquire the lease first"};
  auto is_mysql = kind == dialect::mysql;
  sql_statement result;
  result.parameters
    = {is_mysql ? internal::to_hex(tok.work_id()) : tok.work_id(),
       std::to_string(tok.number())};
  std::string arguments = is_mysql ? "unhex(:work), :token" : ":work, :token";
  if (state && kind == dialect::sqlite) {
    arguments += ", :state";
    result.parameters.emplace_back(*state);
  } else if (state) {
    arguments += is_mysql ? ", unhex(:state)" : ", decode(:state, 'hex')";
    result.parameters.push_back(internal::to_hex(*state));
  }
  result.text
    = routine_call(kind, table, state ? "checkpoint" : "verify", arguments);
  return result;
}

sql_statement native_call(sql_dialect kind, const token& tok, new_state state,
                          std::string_view table) {
  auto is_postgres = kind == sql_dialect::postgresql;
  auto other = kind == sql_dialect::mysql ? dialect::mysql : dialect::sqlite;
  auto result
    = make_call(is_postgres ? dialect::postgres : other, tok, state, table);
  result.text
    = internal::substitute(result.text, {{":work", is_postgres ? "$1" : "?"},
                                         {":token", is_postgres ? "$2" : "?"},
                                         {":state", is_postgres ? "$3" : "?"}});
  return result;
}

void run_call(soci::session& sql, const token& tok, new_state state,
              std::string_view table) {
  try {
    auto kind = internal::dialect_named(sql.get_backend_name());
    if (!kind)
      throw transaction_error{
        ec::invalid_argument,
        "SOCI backend " + internal::printable(sql.get_backend_name())
          + " keeps no leases; use postgresql, mysql or sqlite3"};
    auto call = make_call(*kind, tok, state, table);
    if (state)
      internal::token_access::trail_of(tok).note_offer(*state);
    soci::statement stmt{sql};
    for (auto& value : call.parameters)
      stmt.exchange(soci::use(value));
    stmt.alloc();
    stmt.prepare(call.text, soci::details::st_one_time_query);
    stmt.define_and_bind();
    stmt.execute(true);
  } catch (const soci::soci_error& e) {
    // Only the first line is kept, because further lines may show the row and
    // its state.
    auto message = e.get_error_message();
    message = message.substr(0, message.find('\n'));
    auto is_fenced = message.contains(internal::fenced_text);
    if (is_fenced)
      message = internal::fenced_text;
    else if (message.contains("not exist") || message.contains("no such"))
      message += "; check the table name, and run `leasehold schema apply` on "
                 "this database";
    std::throw_with_nested(
      transaction_error{is_fenced ? ec::fenced : ec::store_failed,
                        internal::printable(tok.work_id()) + " with token "
                          + std::to_string(tok.number()) + ": " + message});
  }
}

} // namespace

void checkpoint_in(soci::session& sql, const job_token& job,
                   std::string_view state, std::string_view table) {
  run_call(sql, job.tok, state, table);
}

void verify_in(soci::session& sql, const job_token& job,
               std::string_view table) {
  run_call(sql, job.tok, std::nullopt, table);
}

sql_statement checkpoint_statement(sql_dialect kind, const job_token& job,
                                   std::string_view state,
                                   std::string_view table) {
  auto result = native_call(kind, job.tok, state, table);
  // With an empty state, the caller may want only the text, to prepare it.
  if (!state.empty())
    internal::token_access::trail_of(job.tok).note_offer(state);
  return result;
}

sql_statement verify_statement(sql_dialect kind, const job_token& job,
                               std::string_view table) {
  return native_call(kind, job.tok, std::nullopt, table);
}

} // namespace leasehold

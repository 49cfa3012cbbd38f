// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_store.hpp"

#include <string>
#include <string_view>

namespace leasehold::internal {

namespace {

statement_fault classify(std::string_view sqlstate) {
  auto is = [&](std::string_view x) { return sqlstate == x; };
  auto in_class = [&](std::string_view x) { return sqlstate.starts_with(x); };
  statement_fault fault;
  auto& result = fault.why;
  result.code = ec::store_failed;
  if (is("40P01") || is("40001")) {
    result.code = ec::unavailable;
    fault.retry = true;
  } else if (is("26000") || is("42P05") || is("0A000")) {
    // A prepared statement is missing, a duplicate, or its table was altered.
    result.code = ec::unavailable;
    fault.retry = true;
    fault.reconnect = true;
  } else if (is("25006")) {
    result.code = ec::unavailable;
    fault.reconnect = true;
  } else if (is("42P01") || is("42703") || is("3F000") || is("42P10")
             || is("23502")) {
    // No table, column, schema or unique key; no default for the token.
    result.also = ec::schema_missing;
  } else if (is("22021") || is("22P05") || is("22008") || is("22003")) {
    // Text that the database's encoding cannot hold; a time out of range.
    result.code = ec::invalid_argument;
    fault.bad_row = true;
  } else if (is("2200H")) {
    // The sequence is exhausted, which affects every row.
  } else if (in_class("22") || in_class("23")) {
    fault.bad_row = true;
  } else if (is(unfit_state) || is("3D000")) {
    // A server that loses leases, or does not have that database.
    result.also = ec::config_invalid;
  } else if (is("XX001") || is("XX002")) {
    result.also = ec::not_a_store;
  } else if (in_class("08") || in_class("40") || in_class("53")
             || in_class("55") || in_class("57")) {
    result.code = ec::unavailable;
    fault.locked_row = is("55P03");
  }
  return fault;
}

bool mentions(const reply& res, std::string_view what) {
  return res.message.find(what) != std::string::npos;
}

std::string advice_on(const reply& res, const table_name& table) {
  if (res.sqlstate.starts_with("28"))
    return "; check the user and password in the URL, and the server's "
           "pg_hba.conf";
  if (res.sqlstate == "25006")
    return "; the server is read-only, probably a replica: name the primary in "
           "the URL, or list all servers and add "
           "?target_session_attrs=read-write";
  if (res.sqlstate == "55P03")
    return "; look for an open transaction in pg_stat_activity";
  if (res.sqlstate == "3D000")
    return "; create it, or name another one in the URL";
  if (res.sqlstate != "42501")
    return {};
  if (mentions(res, " for database "))
    return "; grant the user connect on it";
  if (mentions(res, " for schema "))
    return "; grant the user usage on it";
  if (mentions(res, " for function "))
    return "; grant the user execute on it";
  return "; grant the user select, insert, update and delete on "
         + table.plain() + " and usage on its sequence";
}

} // namespace

statement_fault explain_fault(const reply& res, const postgres_options& options,
                              bool is_write) {
  if (res.state == reply::status::lost)
    return {{res.sent && is_write ? ec::unknown_outcome : ec::unavailable,
             ec::none, "PostgreSQL: " + res.message}};
  if (res.sqlstate == "23514" && mentions(res, "leasehold_sealed_"))
    return {{ec::store_failed, ec::none, sealed_text}};
  auto fault = classify(res.sqlstate);
  auto& result = fault.why;
  result.detail = "PostgreSQL: " + res.message;
  if (res.sqlstate == unfit_state || res.sqlstate == hidden_state)
    return fault;
  result.detail += " (SQLSTATE " + res.sqlstate + ")";
  if (options.clock_tokens && res.sqlstate == "42883") // no such function
    result.also = ec::schema_missing;
  if (res.sqlstate == "42703" && mentions(res, "work_id")) {
    result.also = ec::not_a_store;
    result.detail += "; " + foreign_table(options.table);
  } else if (result.also == ec::schema_missing) {
    result.detail += "; run " + apply_command(options.display) + " for table "
                     + options.table.plain();
  } else if (res.sqlstate == "2200H") {
    result.detail
      = "PostgreSQL: token space exhausted: the sequence of table "
        + options.table.plain()
        + " has reached its maximum; if it was set by accident, use `setval` "
          "to reset it to the table's highest fencing_token";
  } else {
    result.detail += advice_on(res, options.table);
  }
  return fault;
}

} // namespace leasehold::internal

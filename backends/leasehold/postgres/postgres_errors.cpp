// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_store.hpp"

#include <string>

namespace leasehold::internal {

namespace {

std::string advice_on(const reply& res, const table_name& table) {
  if (res.sqlstate.starts_with("28"))
    return "; check the user and password in the URL, and the server's "
           "pg_hba.conf";
  if (res.sqlstate == "25006")
    return "; the server is read-only, probably a replica: name the primary in "
           "the URL, or list all servers and add "
           "?target_session_attrs=read-write";
  if (lacks_feature(res.sqlstate, res.message))
    return unsupported_advice;
  if (res.sqlstate == "55P03")
    return "; look for an open transaction in pg_stat_activity";
  if (res.sqlstate != "42501")
    return {};
  if (res.message.contains(" for database "))
    return "; grant the user connect on it";
  if (res.message.contains(" for schema "))
    return "; grant the user usage on it";
  if (res.message.contains(" for function "))
    return "; grant the user execute on it";
  return "; grant the user select, insert, update and delete on "
         + table.plain() + " and usage on its sequence";
}

} // namespace

statement_fault explain_fault(const reply& res, const postgres_options& options,
                              bool is_write) {
  if (res.state == reply::status::lost)
    return {{res.sent && is_write ? ec::unknown_outcome : ec::unavailable,
             ec::none,
             "PostgreSQL: " + res.message
               + (res.message.contains(" 53300: ")
                    ? "; if that lasts, raise max_connections or the role's "
                      "connection limit"
                    : "")}};
  if (res.sqlstate == "23514" && res.message.contains("leasehold_sealed_"))
    return {{ec::store_failed, ec::none, sealed_text}};
  auto fault = classify_sqlstate(res.sqlstate);
  auto& result = fault.why;
  result.detail = "PostgreSQL: " + res.message;
  if (res.sqlstate == unfit_state || res.sqlstate == hidden_state)
    return fault;
  result.detail += " (SQLSTATE " + res.sqlstate + ")";
  if (options.has_clock_tokens() && res.sqlstate == "42883") // no such function
    result.also = ec::schema_missing;
  if (res.sqlstate == "42703" && names_later_column(res.message))
    return {outdated_table(options)};
  if (res.sqlstate == "42703" && res.message.contains("work_id")) {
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

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/soci/soci_errors.hpp"

#include "leasehold/input/text_file.hpp"
#include "leasehold/sql/refusal_texts.hpp"
#include "leasehold/sql/server_errors.hpp"
#include "leasehold/support/full_store.hpp"
#include "leasehold/support/text.hpp"

#include <soci/soci.h>
#include <soci/version.h>

#include <typeinfo>

namespace leasehold::internal {

namespace {

struct soci_conflict : soci::soci_error {
  using soci_error::soci_error;
};

/// The codes in an error. At most one kind is set.
struct error_codes {
  std::string postgres = {};
  std::string odbc = {};
  unsigned mysql = 0;
  int sqlite = 0;
  std::vector<std::intptr_t> firebird = {};

  bool has_firebird(std::initializer_list<std::intptr_t> any) const {
    return std::ranges::find_first_of(firebird, any) != firebird.end();
  }
};

/// Reads the first member of a backend's exception class, which is its error
/// code. A cast to that class is impossible, because the backends are loaded at
/// run time and not linked.
template <class T>
const T& first_member(const soci::soci_error& of) {
  const auto* bytes = reinterpret_cast<const char*>(&of);
  return *reinterpret_cast<const T*>(bytes + sizeof(soci::soci_error));
}

error_codes codes_of(const std::exception& error) {
  const auto* own = dynamic_cast<const soci::soci_error*>(&error);
  auto is_of = [&](const std::string& backend) {
    auto name = backend + "_soci_error";
    return own != nullptr
           && typeid(*own).name()
                == "N4soci" + std::to_string(name.size()) + name + 'E';
  };
#if SOCI_VERSION < 400200
  if (is_of("firebird"))
    return {.firebird = first_member<std::vector<std::intptr_t>>(*own)};
#endif
#if SOCI_VERSION >= 400101
  if (is_of("postgresql"))
    return {.postgres = own->get_sqlstate()};
  if (is_of("odbc"))
    return {.odbc = own->get_sqlstate()};
  if (is_of("mysql"))
    return {.mysql = static_cast<unsigned>(own->get_backend_error_code())};
  if (is_of("sqlite3"))
    return {.sqlite = own->get_backend_error_code() & 0xFF};
#elif SOCI_VERSION < 400100
  constexpr std::size_t state_size = 5;
  if (is_of("postgresql"))
    return {.postgres = {&first_member<char>(*own), state_size}};
  // SOCI ends the message with "(SQL state XXXXX)".
  if (auto text = is_of("odbc") ? own->get_error_message() : "";
      text.size() > state_size)
    return {.odbc = text.substr(text.size() - state_size - 1, state_size)};
  if (is_of("mysql"))
    return {.mysql = first_member<unsigned>(*own)};
  if (is_of("sqlite3"))
    return {.sqlite = first_member<int>(*own) & 0xFF};
#endif
  return {};
}

statement_fault transient_conflict() {
  return {.why = {ec::unavailable, ec::none, {}}, .retry = true};
}

statement_fault permanent_fault(ec also, bool is_of_one_row = false) {
  return {.why = {ec::store_failed, also, {}}, .bad_row = is_of_one_row};
}

statement_fault lost_server() {
  return {.why = {ec::unavailable, ec::none, {}}, .reconnect = true};
}

std::optional<statement_fault> classify_sqlite(int code) {
  switch (code) {
    case 5:  // busy
    case 6:  // locked
    case 15: // a lost race for a lock
    case 17: // the schema has changed
      return transient_conflict();
    case 1: // no table or column
      return permanent_fault(ec::schema_missing);
    case 3: // permissions
    case 8: // read-only
      return permanent_fault(ec::none);
    case 11: // damaged
    case 26: // no database
      return permanent_fault(ec::not_a_store);
    case 19: // a constraint
      return permanent_fault(ec::none, true);
    default:
      return lost_server();
  }
}

statement_fault classify_firebird(const error_codes& x) {
  // The codes for a missing permission, and for a feature that this version of
  // Firebird lacks.
  if (x.has_firebird({335544352, 335544843}))
    return permanent_fault(ec::none);
  if (x.has_firebird({335544578, 335544580})) // no column; no table
    return permanent_fault(ec::schema_missing);
  if (x.has_firebird({335544558})) // a check constraint
    return permanent_fault(ec::none, true);
  // The codes for a deadlock, a lock conflict, a concurrent update and a
  // concurrent insert.
  if (x.has_firebird({335544336, 335544345, 335544451, 335544665}))
    return transient_conflict();
  return lost_server();
}

/// An ODBC driver reports either its server's SQLSTATE or one of its own.
std::optional<statement_fault> classify_odbc(const std::string& state) {
  if (is_one_of(state, {"42S02", "42S22"}))
    return permanent_fault(ec::schema_missing);
  // Many drivers report 23000 for any violated constraint, including a lost
  // race to insert a row.
  if (state == "23000")
    return transient_conflict();
  auto fault = classify_sqlstate(state);
  auto is_known = fault.why.code != ec::store_failed || fault.bad_row
                  || fault.why.also != ec::none || state == "42501";
  return is_known ? std::optional{fault} : std::nullopt;
}

} // namespace

void throw_soci_conflict() {
  throw soci_conflict{"others keep changing the record"};
}

std::string soci_message(const std::exception& error) {
  auto* own = dynamic_cast<const soci::soci_error*>(&error);
  auto text = own != nullptr ? own->get_error_message() : error.what();
  // The backend for ODBC quotes the whole statement.
  if (auto at = text.find("query \""); at != text.npos)
    text.erase(at + 5, text.find("\": ", at) - at - 4);
  // The text after any of these may quote values, so it is cut off.
  for (const auto* start : {"\nDETAIL", "\nLINE", " near '", "Problematic key"})
    text.erase(std::min(text.find(start), text.size()));
  return std::string{trimmed(utf8_prefix(replace_all(text, "\n", " "), 300))};
}

std::optional<statement_fault>
classify_soci_error(const std::exception& error) {
  auto codes = codes_of(error);
  auto text = soci_message(error);
  std::optional<statement_fault> result;
  if (!trimmed(codes.postgres).empty()) {
    result = classify_sqlstate(
      lacks_feature(codes.postgres, text) ? "0A000" : codes.postgres);
    text += " (SQLSTATE " + codes.postgres + ')';
  } else if (codes.mysql != 0) {
    result = classify_mysql_error(codes.mysql);
    text = (result->shows_values ? "the server refused it" : text) + " (error "
           + std::to_string(codes.mysql) + ')';
  } else if (codes.sqlite != 0) {
    result = classify_sqlite(codes.sqlite);
  } else if (!codes.firebird.empty()) {
    result = classify_firebird(codes);
  } else if (!codes.odbc.empty()) {
    result = classify_odbc(codes.odbc);
  }
  // Another session has written the row first.
  if (codes.postgres == "23505" || codes.odbc == "23505" || codes.mysql == 1062
      || dynamic_cast<const soci_conflict*>(&error) != nullptr)
    result = transient_conflict();
  if (result)
    result->why.detail = std::move(text);
  return result;
}

login_fault classify_soci_login(const std::exception& error,
                                bool has_several_hosts) {
  auto codes = codes_of(error);
  if (is_refused_login(codes.mysql) || codes.odbc.starts_with("28")
      || codes.has_firebird({335544472}))
    return login_fault::refused;
  if (is_connection_limit(codes.mysql) || codes.odbc == "53300")
    return login_fault::full;
  if (is_lasting_mysql_refusal(codes.mysql, error.what()))
    return login_fault::lasting;
  // The codes for an unknown database, driver or data source.
  if (codes.odbc.starts_with("IM") || codes.has_firebird({335544734})
      || codes.sqlite == 14)
    return login_fault::misconfigured;
  if (codes.mysql != 0 || codes.sqlite != 0 || !codes.firebird.empty())
    return login_fault::outage;
  // Only the text is left to go by: SOCI's own errors have no code, and it
  // drops the code when libpq fails to log in.
  auto text = soci_message(error);
  // The check for too many connections comes first, because such a message may
  // also report a refused login: libpq tries again without TLS, and pg_hba.conf
  // may reject that attempt.
  if (text.contains("too many") || says_server_is_full(text))
    return login_fault::outage;
  if (contains_any(text, {"Malformed", "invalid connection option",
                          "Service name", "open lib", "shared library"}))
    return login_fault::misconfigured;
  if (contains_any(text, {"authentication failed", "no password supplied",
                          "pg_hba.conf", "permission denied for",
                          "not permitted to log in"}))
    return login_fault::refused;
  if (is_lasting_postgres_login(error.what(), has_several_hosts)
      || (text.contains("does not exist") && !has_several_hosts))
    return login_fault::lasting;
  return login_fault::outage;
}

} // namespace leasehold::internal

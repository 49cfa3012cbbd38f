// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/schema.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

// What databases keep for themselves; empty if nothing speaks against it.
std::string_view reserved_by(std::string_view schema, std::string_view base,
                             dialect kind) {
  if (kind == dialect::sqlite)
    return to_lower(base).starts_with("sqlite_") ? "SQLite"
                                                 : std::string_view{};
  if (kind == dialect::mysql)
    return is_one_of(schema, {"mysql", "sys", "information_schema",
                              "performance_schema"})
             ? "the database"
             : std::string_view{};
  // Names are quoted, so only the exact spelling is theirs.
  auto taken = schema.starts_with("pg_") || schema == "information_schema"
               || (schema.empty() && base.starts_with("pg_"));
  return taken ? "PostgreSQL" : std::string_view{};
}

} // namespace

bool is_sql_name(std::string_view text) {
  auto is_allowed = [](char c) { return is_alphanumeric(c) || c == '_'; };
  return !text.empty() && text.size() <= max_name_bytes && !is_digit(text[0])
         && std::ranges::all_of(text, is_allowed);
}

std::string apply_command(const std::string& url) {
  constexpr std::string_view plain = "`leasehold schema apply";
  if (url.find_first_of("*?[ ") == std::string::npos)
    return std::string{plain} + " -s " + url + "`";
  if (!url.contains("***"))
    return std::string{plain} + " -s '" + url + "'`";
  auto parameters = url.substr(std::min(url.find('?'), url.size()));
  if (parameters.contains("***"))
    parameters.clear();
  return std::string{plain} + "` with the URL "
         + (parameters.empty() ? "" : "that ends with " + parameters + " ")
         + "in LEASEHOLD_STORE";
}

std::string foreign_table(const table_name& table) {
  return "table " + table.plain()
         + " exists, but it is not leasehold's; rename it, or choose another "
           "with `table:`, or with ?table= in the URL; if a soci: URL has made "
           "it, use that";
}

backend::failure incomplete_record(std::string_view store,
                                   const table_name& table,
                                   std::string_view work_id,
                                   std::string_view column) {
  auto literal = replace_all(work_id, "'", "''");
  return {ec::store_failed, ec::none,
          std::string{store} + ": the record of " + printable(work_id)
            + " in table " + table.plain() + " has no " + std::string{column}
            + ", so nobody can release it; to free it, run `update "
            + table.quoted() + " set exit_mode = 'abandoned' where work_id = '"
            + literal + "'`"};
}

std::int64_t within_calendar(std::int64_t micros) noexcept {
  constexpr std::int64_t year_1 = -62'135'596'800'000'000;
  constexpr std::int64_t year_9999 = 253'402'300'799'000'000;
  return std::clamp(micros, year_1, year_9999);
}

duration apply_timeout(duration store_timeout) noexcept {
  return std::max<duration>(store_timeout, std::chrono::seconds{30});
}

std::string substitute(std::string_view sql, substitutions values) {
  std::string result{sql};
  for (auto [name, value] : values)
    result = replace_all(result, name, value);
  return result;
}

std::string table_name::plain() const {
  return schema.empty() ? base : schema + "." + base;
}

// Names hold no quotes, see is_sql_name.
std::string table_name::quoted(char mark) const {
  auto prefix = schema.empty() ? "" : mark + schema + mark + '.';
  return prefix + mark + base + mark;
}

std::string table_name::quoted_sequence(char mark) const {
  return table_name{schema, sequence_base()}.quoted(mark);
}

std::string table_name::sequence_base() const {
  constexpr std::string_view suffix = "_seq";
  return base.substr(0, max_name_bytes - suffix.size()) + std::string{suffix};
}

fallible<table_name> parse_table_name(std::string_view text, dialect kind) {
  auto base = text;
  auto dot = text.find('.');
  std::string_view schema;
  if (dot != std::string_view::npos) {
    if (kind == dialect::sqlite)
      return fail_with(
        ec::invalid_argument,
        "table " + printable(text)
          + " has a schema prefix, which SQLite does not support");
    schema = text.substr(0, dot);
    base = text.substr(dot + 1);
  }
  if (!is_sql_name(base)
      || (dot != std::string_view::npos && !is_sql_name(schema)))
    return fail_with(
      ec::invalid_argument,
      "table " + printable(text)
        + " is not a table name: use at most 63 letters, digits and "
          "underscores, not starting with a digit");
  if (auto owner = reserved_by(schema, base, kind); !owner.empty())
    return fail_with(ec::invalid_argument,
                     "table " + printable(text) + " is a name that "
                       + std::string{owner} + " reserves; choose another");
  table_name result{std::string{schema}, std::string{base}};
  if (result.quoted() == result.quoted_sequence())
    return fail_with(
      ec::invalid_argument,
      "table " + printable(text)
        + " would have the same name as its own counter; choose a shorter "
          "one");
  return result;
}

} // namespace leasehold::internal

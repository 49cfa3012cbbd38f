// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/failure.hpp"
#include "leasehold/session/highest_number.hpp"
#include "leasehold/session/token_jump.hpp"

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

namespace leasehold::internal {

inline constexpr std::size_t max_name_bytes = 63;

/// A checked table name, in the forms in which SQL needs it.
struct table_name {
  /// Empty unless the name came with a schema.
  std::string schema;

  std::string base;

  /// The name as it was given, without quotes.
  std::string plain() const;

  /// The name in quotes, as in `"ops"."leases"`. MySQL needs backticks.
  std::string quoted(char mark = '"') const;

  /// The quoted name of the sequence or table that issues fencing tokens.
  std::string quoted_sequence(char mark = '"') const;

  /// The name of the sequence, or of the counter table, without its schema.
  std::string sequence_base() const;
};

/// The URL's parameter `tokens`.
enum class token_source : std::uint8_t { unsaid, clock, counter };

/// The options that all stores with a table have.
struct table_options {
  table_name table;
  std::size_t max_state_bytes = default_max_state_bytes;

  token_source tokens = token_source::unsaid;

  /// history=N: how many runs a record keeps; 0 if the history is off.
  std::uint32_t history_runs = backend::default_history_runs;

  /// The store URL as messages show it, without secrets.
  std::string display;

  /// The highest token that this process knows the store to have issued. If the
  /// store's counter is below it, the counter jumps before the next grant.
  highest_number issued;

  /// Whether a new token is at least the store's time in microseconds. Unless
  /// the URL says otherwise, a table that `is_shared` with worklease keeps that
  /// program's tokens.
  bool has_clock_tokens(bool is_shared = false) const noexcept {
    return tokens == token_source::unsaid ? !is_shared
                                          : tokens == token_source::clock;
  }
};

enum class dialect : std::uint8_t { mysql, postgres, sqlite };

constexpr char quote_of(dialect kind) noexcept {
  return kind == dialect::mysql ? '`' : '"';
}

/// Whether `text` is valid as the name of a table or column.
bool is_sql_name(std::string_view text);

/// Refuses a name that `kind` does not allow for a table of leases.
fallible<table_name> parse_table_name(std::string_view text, dialect kind);

/// The command that creates the tables, ready to paste. It leaves out a URL
/// that has a password.
std::string apply_command(const std::string& url);

/// The advice for the case that the table belongs to another program.
std::string foreign_table(const table_name& table);

/// The error for a row that another program wrote without a holder or an
/// expiry; `column` names the missing one.
backend::failure incomplete_record(std::string_view store,
                                   const table_name& table,
                                   std::string_view work_id,
                                   std::string_view column);

/// Clamps a time that another program may have written, such as `infinity`, to
/// a range that is safe for dates and arithmetic.
std::int64_t within_calendar(std::int64_t micros) noexcept;

/// The timeout for applying a schema, which may have to wait for other
/// sessions.
duration apply_timeout(duration store_timeout) noexcept;

using substitutions
  = std::initializer_list<std::pair<std::string_view, std::string_view>>;

/// Fills in the placeholders of a statement, in order: a value may contain
/// later placeholders.
std::string substitute(std::string_view sql, substitutions values);

} // namespace leasehold::internal

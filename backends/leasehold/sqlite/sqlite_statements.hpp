// SPDX-License-Identifier: Apache-2.0
//
// Binds the statements of backends/sql/sqlite to variables.
#pragma once

#include "leasehold/sql/details.hpp"

#include <soci/soci.h>

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace leasehold::internal {

/// A prepared statement. Must be destroyed before its session and variables.
class sqlite_statement {
public:
  /// The variables to bind, by the name of a result column, or by that of a
  /// parameter including its colon.
  using variables
    = std::map<std::string_view, std::variant<std::string*, long long*>>;

  /// Prepares `text`, and binds the variables in `all` that it names.
  sqlite_statement(soci::session& session, const std::string& text,
                   const variables& all);

  /// Executes the statement. Returns whether there was a row.
  bool first() {
    return stmt_.execute(true);
  }

  bool next() {
    return stmt_.fetch();
  }

  /// Executes a statement with at most one row, and returns whether there was
  /// one. It reads to the end, because an unfinished statement blocks the
  /// commit.
  bool run();

  /// Executes the statement. Returns how many rows it has changed.
  long long change() {
    run();
    return stmt_.get_affected_rows();
  }

private:
  soci::statement stmt_;
};

/// The variables for all result columns of the lease store. A statement sets
/// only those that it selects.
struct sqlite_row {
  std::string work_id, holder_id, exit, reason, contact, state, history;
  std::string previous_exit, previous_holder_id, previous_reason;
  std::string next_exit, next_holder_id, next_reason, standing;
  long long number = 0, request = 0, sequence = 0, schedule = 0;
  long long expires_us = 0, acquired_us = 0, updated_us = 0;
  long long began_us = 0, ended_us = 0, attempted_us = 0;
  long long state_bytes = 0, count = 0;

  /// The name of a required column that is null; usually empty.
  std::string missing;

  bool released() const noexcept {
    return !exit.empty();
  }
};

/// The statements of the lease store. Set the parameters of one, run it, and
/// read `row`.
struct sqlite_statements {
  /// A statement that is prepared at its first use, since a short command needs
  /// only a few statements.
  struct on_demand {
    bool run() {
      return get().run();
    }

    sqlite_statement& get() {
      if (!prepared)
        prepared.emplace(all.prepare(call));
      return *prepared;
    }

    sqlite_statements& all;
    std::string_view call;
    std::optional<sqlite_statement> prepared = {};
  };

  sqlite_statements(soci::session& given, const table_options& options);

  sqlite_statement prepare(std::string_view call);

  soci::session& session;
  const sql_text text;

  std::string work_id, holder_id, exit, reason, contact, state, note;
  std::string previous_exit, previous_holder_id, standing, start, end;
  long long number = 0, request = 0, sequence = 0, schedule = 0;
  long long expires_us = 0, now_us = 0, oldest_us = 0;
  long long limit = 0, include_expired = 0, issued = 0;

  sqlite_row row;

  const sqlite_statement::variables variables;

  on_demand select_row{*this, "select_row"};
  on_demand select_state{*this, "select_state"};
  /// This statement stores its result in `number`, which later statements take
  /// as their token.
  on_demand next_token{*this, "next_token"};
  on_demand draw_token{*this, "draw_token"};
  on_demand select_next{*this, "select_next"};
  on_demand select_reason{*this, "select_reason"};
  on_demand claim{*this, "claim"};
  on_demand renew{*this, "renew"};
  on_demand checkpoint{*this, "checkpoint"};
  on_demand extend{*this, "extend"};
  on_demand release{*this, "release"};
  on_demand fence{*this, "fence"};
  on_demand annotate{*this, "annotate"};
  on_demand forget{*this, "forget"};
  sqlite_statement begin{session, "begin", {}};
  sqlite_statement begin_write{session, "begin immediate", {}};
  sqlite_statement commit{session, "commit", {}};
};

} // namespace leasehold::internal

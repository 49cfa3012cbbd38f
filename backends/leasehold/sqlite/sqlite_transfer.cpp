// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/record_columns.hpp"
#include "leasehold/sqlite/sqlite_clock.hpp"

namespace leasehold::internal {

namespace {

/// A cursor on the rows of a statement with one parameter. It uses SQLite's own
/// functions, because SOCI would copy each value twice.
class exported_rows {
public:
  exported_rows(soci::session& session, const std::string& text,
                const std::string& start)
    : owner_(session) {
    owner_.alloc();
    owner_.prepare(text);
    stmt_ = static_cast<soci::sqlite3_statement_backend*>(owner_.get_backend())
              ->stmt_;
    sqlite_api::sqlite3_bind_text(stmt_, 1, start.data(),
                                  static_cast<int>(start.size()), nullptr);
    for (auto i = 0; i < sqlite_api::sqlite3_column_count(stmt_); ++i)
      positions_.add(sqlite_api::sqlite3_column_name(stmt_, i), i);
  }

  bool next() {
    auto code = sqlite_api::sqlite3_step(stmt_);
    if (code != SQLITE_ROW && code != SQLITE_DONE)
      throw last_sqlite_error(sqlite_api::sqlite3_db_handle(stmt_));
    return code == SQLITE_ROW;
  }

  bool has(column name) const {
    return positions_.has(name);
  }

  bool is_null(column name) const {
    return sqlite_api::sqlite3_column_type(stmt_, positions_[name])
           == SQLITE_NULL;
  }

  std::int64_t integer(column name) const {
    return sqlite_api::sqlite3_column_int64(stmt_, positions_[name]);
  }

  std::int64_t timestamp(column name) const {
    return within_calendar(integer(name));
  }

  std::string_view bytes(column name) const {
    auto at = positions_[name];
    const auto* data
      = static_cast<const char*>(sqlite_api::sqlite3_column_blob(stmt_, at));
    return {data, static_cast<std::size_t>(
                    sqlite_api::sqlite3_column_bytes(stmt_, at))};
  }

private:
  soci::statement owner_;
  sqlite_api::sqlite3_stmt* stmt_;
  column_positions positions_;
};

class sqlite_transfer : public table_transfer {
public:
  explicit sqlite_transfer(sqlite_options options)
    : options_(std::move(options)) {
    // nop
  }

  std::string read_seal() override {
    std::string result;
    in_transaction("begin", [&](soci::session& sql) { result = seal_in(sql); });
    return result;
  }

  void write_seal(const std::string& word) override {
    text_.set("word", word);
    change("put_seal");
  }

  void freeze() override {
    change("freeze");
  }

  void remove_seal() override {
    change("remove_seal");
  }

  std::int64_t last_token() override {
    std::int64_t result = 0;
    in_transaction("begin", [&](soci::session& sql) {
      result
        = number_of(sql, number_of(sql, "has_seal") != 0 ? "last_token sealed"
                                                         : "last_token");
    });
    return result;
  }

  record_page read(const std::string& after, std::size_t limit) override {
    record_page result;
    in_transaction("begin", [&](soci::session& sql) {
      result.now_us = clock_.now();
      auto text
        = lease_sql(dialect::sqlite, options_)
            .render("export",
                    {{"limit", std::to_string(limit)},
                     {"state_limit", std::to_string(state_limit_for(limit))}});
      for (exported_rows row{sql, text, after}; row.next();)
        result.records.push_back(read_record(row));
    });
    return result;
  }

  void raise_tokens(std::int64_t token) override {
    text_.set("token", std::to_string(token));
    change(known_seal_.empty() ? "raise_tokens" : "raise_tokens sealed");
  }

  void write(std::span<const named_record> all, bool) override {
    in_transaction("begin immediate", [&](soci::session& sql) {
      require_seal(seal_in(sql) == known_seal_);
      // All values are bound as text. SQLite converts digits back into numbers
      // for the integer columns.
      std::vector<std::string> values(columns_of_record({}).size());
      std::vector nulls(values.size(), soci::i_ok);
      soci::statement stmt{sql};
      for (std::size_t i = 0; i < values.size(); ++i)
        stmt.exchange(soci::use(values[i], nulls[i]));
      stmt.alloc();
      stmt.prepare(text_.render(
        "import",
        {{"values", join(std::vector<std::string>(values.size() - 1, "?"))}}));
      stmt.define_and_bind();
      for (auto& x : all) {
        for (std::size_t i = 0; auto& value : columns_of_record(x)) {
          values[i] = as_text(value);
          nulls[i] = values[i].empty() ? soci::i_null : soci::i_ok;
          ++i;
        }
        stmt.execute(true);
      }
    });
  }

  void clear() override {
    change("clear");
  }

private:
  static std::string as_text(column_value& x) {
    if (auto* text = std::get_if<1>(&x))
      return std::move(*text);
    auto number = std::get<0>(x);
    return number ? std::to_string(*number) : "";
  }

  long long number_of(soci::session& sql, std::string_view call) const {
    long long result = 0;
    sql << text_.render(call), soci::into(result);
    return result;
  }

  std::string seal_in(soci::session& sql) const {
    std::string result;
    if (number_of(sql, "has_seal") != 0)
      sql << text_.render("read_seal"), soci::into(result);
    return result;
  }

  void change(std::string_view call) {
    in_transaction("begin immediate", [&](soci::session& sql) {
      require_seal(seal_in(sql) == known_seal_);
      for (auto& stmt : text_.render_all(call))
        sql << stmt;
    });
  }

  void in_transaction(const char* begin,
                      const std::function<void(soci::session&)>& body) try {
    auto end = limit_clock::now() + apply_timeout(options_.timeout);
    if (!connection_) {
      connection_ = std::make_unique<sqlite_connection>(options_, false, end);
      clock_.synchronize(*connection_, end);
    }
    connection_->limit(end);
    connection_->sql() << begin;
    body(connection_->sql());
    connection_->sql() << "commit";

  } catch (const std::exception& e) {

    clock_.reset();
    connection_.reset();
    throw session_error{explain_fault(e, options_)};
  }

  const sqlite_options options_;
  sql_text text_{dialect::sqlite, options_.table};
  // The order of these members matters: the clock has a statement, which must
  // not outlive the connection.
  std::unique_ptr<sqlite_connection> connection_;
  sqlite_clock clock_{options_};
};

} // namespace

std::unique_ptr<table_transfer>
make_sqlite_transfer(const sqlite_options& options) {
  return std::make_unique<sqlite_transfer>(options);
}

} // namespace leasehold::internal

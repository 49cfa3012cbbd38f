// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_statements.hpp"
#include "leasehold/sql/record_columns.hpp"

namespace leasehold::internal {

namespace {

class postgres_transfer : public table_transfer {
public:
  explicit postgres_transfer(postgres_options options)
    : options_(std::move(options)) {
    // nop
  }

  std::string read_seal() override {
    return std::string{run("read_seal").first_row().bytes("name")};
  }

  void write_seal(const std::string& word) override {
    alter(word == moved_seal ? "seal_grants" : "seal_writes", word);
  }

  void freeze() override {
    alter("seal_writes", moved_seal);
  }

  void remove_seal() override {
    alter("remove_seal", "");
  }

  std::int64_t last_token() override {
    auto res = run("last_token");
    return res.rows().size() == 0 ? 0 : res.first_row().integer("last_number");
  }

  record_page read(const std::string& after, std::size_t limit) override {
    auto count = binary_bigint(static_cast<std::int64_t>(limit));
    auto size = binary_bigint(state_limit_for(limit));
    auto res = run("export", {after, count, size});
    record_page result;
    for (auto row = res.rows(); row.next();) {
      result.now_us = row.timestamp("now");
      result.records.push_back(read_record(row));
    }
    return result;
  }

  void raise_tokens(std::int64_t token) override {
    auto least = binary_bigint(token);
    if (run("raise_tokens", {least}).rows().size() == 0)
      throw session_error{ec::store_failed, foreign_table(options_.table),
                          ec::not_a_store};
  }

  void write(std::span<const named_record> all, bool replaces) override {
    auto sample = columns_of_record({});
    std::vector<binary_array> arrays;
    arrays.reserve(sample.size());
    for (auto& x : sample)
      arrays.emplace_back(x.index() == 0         ? pg_type::bigint
                          : &x == &sample.back() ? pg_type::bytes
                                                 : pg_type::text);
    for (auto& x : all)
      for (auto to = arrays.begin(); auto& value : columns_of_record(x))
        add(*to++, value);
    arrays.emplace_back(pg_type::text).add(std::string_view{known_seal_});
    run(replaces ? "import replacing" : "import",
        parameters::of_arrays(arrays));
    // An import marks the store with a word, the seal, which stops all grants.
    // The statement above has written nothing if another command has changed
    // that word, so this throws in that case.
    require_seal(read_seal() == known_seal_);
  }

  void clear() override {
    alter("clear", "");
  }

private:
  static void add(binary_array& to, const column_value& x) {
    if (auto* text = std::get_if<1>(&x); text != nullptr && !text->empty())
      to.add(std::string_view{*text});
    else if (auto number = text == nullptr ? std::get<0>(x) : std::nullopt)
      to.add(*number);
    else
      to.add_null();
  }

  reply run(std::string_view call, const parameters& params = {}) {
    deadline_ = call_deadline{limit_clock::now() + options_.connection.timeout};
    auto res = sql_.run(call, params);
    if (res.sqlstate == "42501" && call == "raise_tokens")
      throw session_error{ec::store_failed,
                          "PostgreSQL: " + res.message
                            + "; use the URL of the sequence's owner"};
    if (!res.ok())
      throw session_error{sql_.fault_of(res).why};
    return res;
  }

  void alter(std::string_view call, std::string_view word) {
    auto text = sql_text{dialect::postgres, options_.table}.render(
      call, {{"word", word}, {"known", known_seal_}});
    call_deadline limit{limit_clock::now() + options_.connection.timeout};
    auto res
      = limit.run([&] { return sql_.connection().run_text(text, limit.end()); },
                  [this](auto& x) { return sql_.fault_of(x).locked_row; });
    require_seal(res.sqlstate != "LH002");
    if (res.sqlstate == "42501")
      throw session_error{ec::store_failed,
                          "PostgreSQL: " + res.message
                            + "; use the URL of the table's owner"};
    if (!res.ok())
      throw session_error{explain_fault(res, options_, true).why};
  }

  const postgres_options options_;
  call_deadline deadline_;
  postgres_statements sql_{options_, deadline_};
};

} // namespace

std::unique_ptr<table_transfer>
make_postgres_transfer(postgres_options options) {
  options.connection.timeout = apply_timeout(options.connection.timeout);
  return std::make_unique<postgres_transfer>(std::move(options));
}

} // namespace leasehold::internal

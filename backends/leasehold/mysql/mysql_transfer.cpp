// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_store.hpp"
#include "leasehold/sql/record_columns.hpp"

namespace leasehold::internal {

namespace {

class mysql_transfer : public table_transfer {
public:
  explicit mysql_transfer(mysql_options options, std::string known = {})
    : options_(std::move(options)) {
    known_seal_ = std::move(known);
  }

  std::string read_seal() override {
    auto res = run("read_seal", {}, {no_column});
    return std::string{res.ok() && res.rows().next() ? res.rows().bytes("name")
                                                     : ""};
  }

  void write_seal(const std::string& word) override {
    run("prepare_seal", {}, {1060, 1826, 3822}); // it exists
    run("put_seal", {{"word", word}});
  }

  void freeze() override {
    std::string time{run("last_change").first_row().bytes("updated_at")};
    with_more_time().run("freeze", {{"last_change", time}},
                         {1826, 3822}); // it exists
  }

  void remove_seal() override {
    for (auto& name : constraints_of(options_.table.base))
      run("thaw", {{"constraint", name}});
    auto names = constraints_of(options_.table.sequence_base());
    require_seal(!names.empty());
    run("remove_seal", {{"constraint", names.front()}});
  }

  std::int64_t last_token() override {
    auto res = run("last_token");
    return res.rows().next() ? res.rows().integer("last_number") : 0;
  }

  record_page read(const std::string& after, std::size_t limit) override {
    auto res = run("export",
                   {{"start", to_hex(after)},
                    {"limit", std::to_string(limit)},
                    {"state_limit", std::to_string(state_limit_for(limit))}});
    record_page result;
    for (auto& row = res.rows(); row.next();) {
      result.now_us = row.integer("now");
      result.records.push_back(read_record(row));
    }
    return result;
  }

  void raise_tokens(std::int64_t token) override {
    run(known_seal_.empty() ? "raise_tokens" : "raise_tokens sealed",
        {{"token", std::to_string(token)}});
  }

  void write(std::span<const named_record> all, bool) override {
    // The size of a packet: half of the smallest max_allowed_packet that
    // servers commonly have.
    constexpr std::size_t packet_bytes = 512 << 10;
    std::string rows;
    for (auto& x : all) {
      auto& state = x.rec.state;
      const auto* large
        = state && std::ssize(*state) > max_inline_state ? &*state : nullptr;
      if (auto most = connection_.max_packet();
          large != nullptr && most != 0 && large->size() > most)
        throw session_error{
          ec::state_too_large,
          "the state of " + printable(x.work_id)
            + " is larger than the server's max_allowed_packet of "
            + std::to_string(most) + " bytes; raise it"};
      add_values(rows, x, large != nullptr);
      if (large != nullptr || rows.size() > packet_bytes || &x == &all.back())
        run("import", {{"rows", std::exchange(rows, {})}}, {}, large);
    }
  }

  void clear() override {
    with_more_time().run("clear");
  }

private:
  static constexpr unsigned no_column = 1054;

  /// A second session with a long timeout, for statements that rewrite the
  /// whole table.
  mysql_transfer with_more_time() const {
    auto options = options_;
    options.connection.timeout = std::chrono::hours{1};
    return mysql_transfer{std::move(options), known_seal_};
  }

  std::vector<std::string> constraints_of(const std::string& table) {
    std::vector<std::string> result;
    auto res = run("find_constraints", {{"checked_table", table}});
    for (auto& row = res.rows(); row.next();)
      result.emplace_back(row.bytes("name"));
    return result;
  }

  static void add_values(std::string& to, const named_record& x,
                         bool is_uploaded) {
    to += to.empty() ? "(" : ",(";
    auto all = columns_of_record(x);
    for (auto& value : all) {
      if (is_uploaded && &value == &all.back())
        to += "@lh_state";
      else if (auto* text = std::get_if<1>(&value))
        to += text->empty() ? "null" : "x'" + to_hex(*text) + "'";
      else if (auto number = std::get<0>(value))
        to += std::to_string(*number);
      else
        to += "null";
      to += ',';
    }
    to += x.rec.state ? std::to_string(x.rec.state->size()) + ')' : "null)";
  }

  /// Throws for any error but the `expected` ones.
  mysql_reply run(std::string_view call, substitutions values = {},
                  std::initializer_list<unsigned> expected = {},
                  const std::string* state = nullptr) {
    auto sql = lease_sql(dialect::mysql, options_);
    sql.set("known", known_seal_);
    auto res = connection_.run(sql.render(call, values),
                               limit_clock::now() + options_.connection.timeout,
                               state);
    if (res.ok() || is_one_of(res.number, expected))
      return res;
    // Dropping the connection rolls back the failed transaction.
    connection_.drop();
    require_seal(res.number != 1048
                 && (res.number != no_column || call == "export"));
    auto why = explain_fault(res, options_, false).why;
    if (res.number == 1142)
      why.detail = "MySQL: " + res.message
                   + "; use the URL of a user who may alter the tables";
    throw session_error{why};
  }

  const mysql_options options_;
  mysql_connection connection_{options_.connection};
};

} // namespace

std::unique_ptr<table_transfer> make_mysql_transfer(mysql_options options) {
  options.connection.timeout = apply_timeout(options.connection.timeout);
  return std::make_unique<mysql_transfer>(std::move(options));
}

} // namespace leasehold::internal

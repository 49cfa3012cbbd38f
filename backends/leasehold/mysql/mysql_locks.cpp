// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_store.hpp"
#include "leasehold/support/text.hpp"

namespace leasehold::internal {

namespace {

// A call is one packet, and of its statements only one changes anything, by
// itself: no transaction ever waits for us. The server's clock decides, read
// once at the start. Names and owners are literals of their bytes, which take
// the character set of their column, so that its index is used.
constexpr std::string_view lock_now_sql
  = "set @lh_now = timestampdiff(microsecond, '1970-01-01',"
    " utc_timestamp(6));\n";

// The owner is assigned first; the expiry follows if that was ours.
constexpr std::string_view lock_claim_sql = R"(
insert into <table> (<key>, <owner>, <expires>) values <rows>
on duplicate key update
  <owner> = if(<expires> <= @lh_now, values(<owner>), <owner>),
  <expires> = if(<owner> = values(<owner>), values(<expires>), <expires>);
select <key>, <owner>, <expires>, @lh_now from <table> where <key> in (<names>)
)";

// MariaDB takes the key for several pairs, but not for a single one: hence the
// names. The expiry always moves, or the update would wait for no replica.
constexpr std::string_view extend_sql = R"(
update <table> set <expires> = greatest(<expires> + 1, @lh_now + <ttl>)
where <key> in (<names>) and (<key>, <owner>) in (<rows>)
  and <expires> > @lh_now;
select <key>, <owner>, <expires>, @lh_now from <table> where <key> in (<names>)
)";

constexpr std::string_view remove_sql = R"(
select <key>, <owner>, <expires>, @lh_now from <table>
where <key> in (<names>) and (<key>, <owner>) in (<rows>);
delete from <table> where <key> in (<names>) and (<key>, <owner>) in (<rows>)
)";

constexpr std::string_view lock_sweep_sql = R"(
select <key>, <owner>, <expires>, @lh_now from <table>
where <key> in (<names>) and (<key>, <owner>) in (<rows>)
  and <expires> < @lh_now - <ttl>;
delete from <table> where <key> in (<names>) and (<key>, <owner>) in (<rows>)
  and <expires> < @lh_now - <ttl>
)";

// The only transaction: it leaves nothing but its trace in the binary log.
constexpr std::string_view lock_trace_sql = R"(
start transaction;
insert into <table> (<key>, <owner>, <expires>) values (<name>, '', 0);
delete from <table> where <key> = <name>;
commit)";

constexpr std::string_view lock_look_sql
  = "select <key>, <owner>, <expires>, @lh_now from <table>";

std::string literal(std::string_view bytes) {
  return "_utf8mb4 x'" + to_hex(bytes) + "'";
}

class mysql_lock_store : public lock_store {
public:
  mysql_lock_store(const mysql_options& options, const lock_layout& names)
    : lock_store(options.connection.timeout), options_(options), names_(names),
      connection_(options.connection) {
    // nop
  }

protected:
  lock_answer run(lock_verb verb, duration ttl,
                  std::span<const lock_call> calls,
                  limit_clock::time_point end) override {
    auto lasts = std::to_string(ttl.count());
    std::string rows;
    std::string names;
    for (auto& call : calls) {
      auto name = literal(call.name);
      names += (names.empty() ? "" : ", ") + name;
      rows += (rows.empty() ? "(" : ", (") + name + ", " + literal(call.owner)
              + (verb == lock_verb::claim ? ", @lh_now + " + lasts : "") + ")";
    }
    auto text = with_names(verb == lock_verb::claim    ? lock_claim_sql
                           : verb == lock_verb::extend ? extend_sql
                           : verb == lock_verb::remove ? remove_sql
                                                       : lock_sweep_sql,
                           options_.table, names_, mysql_quote);
    text = substitute(text,
                      {{"<ttl>", lasts}, {"<names>", names}, {"<rows>", rows}});
    // The position of the statement that changes something.
    auto looks_first = verb == lock_verb::remove || verb == lock_verb::sweep;
    return ask(text, looks_first ? 2 : 1, end);
  }

  lock_answer look(const std::string& name,
                   limit_clock::time_point end) override {
    auto text = with_names(lock_look_sql, options_.table, names_, mysql_quote);
    if (!name.empty())
      text += with_names(" where <key> = ", options_.table, names_, mysql_quote)
              + literal(name);
    return ask(text, 0, end);
  }

  failure await_replicas(limit_clock::time_point end) override {
    auto text = substitute(
      with_names(lock_trace_sql, options_.table, names_, mysql_quote),
      {{"<name>", literal(hex_digits(system_random()->next()))}});
    auto got = connection_.run(text, end);
    if (got.ok())
      return {};
    connection_.drop(); // ends the transaction
    return explain_fault(got, options_, true).why;
  }

private:
  /// Zero for `change` means that nothing is changed.
  lock_answer ask(const std::string& text, std::size_t change,
                  limit_clock::time_point end) {
    auto fault_of = [&](const mysql_reply& res) {
      auto uncertain
        = change != 0 && res.sent
          && (res.state == mysql_reply::status::lost || res.position > change);
      return explain_fault(res, options_, uncertain);
    };
    auto packet = std::string{lock_now_sql} + text + ";\nselect @lh_now";
    auto send = [&] { return connection_.run(packet, end); };
    auto got = call_deadline{end}.run(send, [&](const mysql_reply& res) {
      auto fault = fault_of(res);
      if (fault.reconnect)
        connection_.drop();
      // Not again for a row that stays locked: others may wait for their turn.
      return fault.retry && !fault.locked_row;
    });
    if (!got.ok())
      return lock_failure(fault_of(got));
    lock_answer result;
    for (auto& rows = got.results.front(); rows.next();)
      result.records.push_back({std::string{rows.bytes(0)},
                                std::string{rows.bytes(1)}, rows.integer(2)});
    got.rows().next();
    result.now_us = got.rows().integer(0);
    return result;
  }

  const mysql_options options_;
  const lock_layout names_;
  mysql_connection connection_;
};

failure migrate(mysql_options options, const std::string& create) {
  auto& timeout = options.connection.timeout;
  timeout = apply_timeout(timeout);
  mysql_connection connection{options.connection};
  auto got = connection.run(create, limit_clock::now() + timeout);
  return got.ok() ? failure{} : explain_fault(got, options, got.sent).why;
}

} // namespace

source_parts mysql_locks(const mysql_options& options,
                         const lock_layout& names) {
  auto create = with_names("create table if not exists <table> (\n"
                           "  <key> varbinary(512) not null primary key,\n"
                           "  <owner> varbinary(64) not null,\n"
                           "  <expires> bigint not null) engine = InnoDB",
                           options.table, names, mysql_quote);
  return lock_source(
    options, [=] { return std::make_unique<mysql_lock_store>(options, names); },
    [=] { return migrate(options, create); }, {create});
}

} // namespace leasehold::internal

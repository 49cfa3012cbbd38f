// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_store.hpp"
#include "leasehold/support/text.hpp"

namespace leasehold::internal {

namespace {

std::string literal(std::string_view bytes) {
  return "_utf8mb4 x'" + to_hex(bytes) + "'";
}

class mysql_lock_store : public lock_store {
public:
  mysql_lock_store(const mysql_options& options, const lock_layout& names)
    : lock_store(options.connection.timeout), options_(options),
      sql_(lock_sql(dialect::mysql, options.table, names)),
      connection_(options.connection) {
    // nop
  }

protected:
  lock_answer run(lock_verb verb, duration ttl,
                  std::span<const lock_call> calls,
                  limit_clock::time_point end) override {
    auto micros = std::to_string(ttl.count());
    std::string rows;
    std::string names;
    for (auto& call : calls) {
      auto name = literal(call.name);
      names += (names.empty() ? "" : ", ") + name;
      rows += (rows.empty() ? "(" : ", (") + name + ", " + literal(call.owner)
              + (verb == lock_verb::claim ? ", @lh_now + " + micros : "") + ")";
    }
    auto text = sql_.render(
      statement_of(verb), {{"ttl", micros}, {"names", names}, {"rows", rows}});
    // The statement that writes is at position 1 of the packet, or at 2 if a
    // read precedes it.
    auto looks_first = verb == lock_verb::remove || verb == lock_verb::sweep;
    return ask(text, looks_first ? 2 : 1, end);
  }

  lock_answer look(const std::string& name,
                   limit_clock::time_point end) override {
    return ask(sql_.render(name.empty() ? "read_locks" : "read_locks named",
                           {{"name", literal(name)}}),
               0, end);
  }

  backend::failure await_replicas(limit_clock::time_point end) override {
    auto name = literal(hex_digits(system_random()->next()));
    auto got
      = connection_.run(sql_.render("await_replicas", {{"name", name}}), end);
    if (got.ok())
      return {};
    connection_.drop(); // ends the transaction
    return explain_fault(got, options_, true).why;
  }

private:
  /// Sends a packet of statements, and returns the locks that it has read.
  /// `change` is the position of the statement that writes, or 0 for none.
  lock_answer ask(const std::string& packet, std::size_t change,
                  limit_clock::time_point end) {
    auto fault_of = [&](const mysql_reply& res) {
      auto uncertain
        = change != 0 && res.sent
          && (res.state == mysql_reply::status::lost || res.position > change);
      return explain_fault(res, options_, uncertain);
    };
    auto send = [&] { return connection_.run(packet, end); };
    auto got = call_deadline{end}.run(send, [&](const mysql_reply& res) {
      auto fault = fault_of(res);
      if (fault.reconnect)
        connection_.drop();
      // No retry after a lock timeout, which would delay the other calls.
      return fault.retry && !fault.locked_row;
    });
    if (!got.ok())
      return lock_failure(fault_of(got));
    lock_answer result;
    for (auto& rows = got.results.front(); rows.next();)
      result.records.push_back({std::string{rows.bytes("name")},
                                std::string{rows.bytes("owner")},
                                rows.integer("expires_at")});
    got.rows().next();
    result.now_us = got.rows().integer("now");
    return result;
  }

  const mysql_options options_;
  const sql_text sql_;
  mysql_connection connection_;
};

backend::failure migrate(mysql_options options, const std::string& create) {
  auto& timeout = options.connection.timeout;
  timeout = apply_timeout(timeout);
  mysql_connection connection{options.connection};
  auto got = connection.run(create, limit_clock::now() + timeout);
  return got.ok() ? backend::failure{}
                  : explain_fault(got, options, got.sent).why;
}

} // namespace

source_parts mysql_locks(const mysql_options& options,
                         const lock_layout& names) {
  auto create
    = lock_sql(dialect::mysql, options.table, names).render("create_locks");
  auto result = lock_source(
    options, [=] { return std::make_unique<mysql_lock_store>(options, names); },
    [=] { return migrate(options, create); }, {create});
  result.login = options.connection.login;
  return result;
}

} // namespace leasehold::internal

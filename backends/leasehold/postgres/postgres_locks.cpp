// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/binary.hpp"
#include "leasehold/postgres/postgres_pinned_store.hpp"
#include "leasehold/postgres/postgres_statements.hpp"

namespace leasehold::internal {

namespace {

class postgres_lock_store : public lock_store {
public:
  postgres_lock_store(const postgres_options& options, const lock_layout& names)
    : lock_store(options.connection.timeout), options_(options),
      connection_(options.connection),
      statements_(lock_sql(dialect::postgres, options.table, names)) {
    // nop
  }

  const postgres_connection& connection() const noexcept {
    return connection_;
  }

protected:
  lock_answer run(lock_verb verb, duration ttl,
                  std::span<const lock_call> calls,
                  limit_clock::time_point end) override {
    binary_array names{pg_type::text};
    binary_array owners{pg_type::text};
    binary_array ttls{pg_type::bigint};
    for (auto& call : calls) {
      names.add(std::string_view{call.name});
      owners.add(std::string_view{call.owner});
      ttls.add(std::int64_t{ttl.count()});
    }
    const parameter params[]
      = {{names.finish()}, {owners.finish()}, {ttls.finish()}};
    return ask(statement_of(verb), params, end, true);
  }

  lock_answer look(const std::string& name,
                   limit_clock::time_point end) override {
    const parameter which[] = {{name}};
    return name.empty() ? ask("read_locks", {}, end, false)
                        : ask("read_locks named", which, end, false);
  }

  backend::failure await_replicas(limit_clock::time_point end) override {
    auto got = connection_.run(statements_["flush"], {}, end);
    return got.ok() ? backend::failure{}
                    : explain_fault(got, options_, true).why;
  }

private:
  lock_answer ask(std::string_view call, std::span<const parameter> params,
                  limit_clock::time_point end, bool is_write) {
    auto send = [&] { return connection_.run(statements_[call], params, end); };
    auto got = call_deadline{end}.run(send, [&](const reply& res) {
      auto fault = explain_fault(res, options_, is_write);
      if (fault.reconnect)
        connection_.drop();
      return fault.retry;
    });
    if (!got.ok())
      return lock_failure(explain_fault(got, options_, is_write));
    lock_answer result;
    auto row = got.first_row();
    result.now_us = row.integer("expires_at");
    while (row.next())
      result.records.push_back({std::string{row.bytes("name")},
                                std::string{row.bytes("owner")},
                                row.integer("expires_at")});
    return result;
  }

  const postgres_options options_;
  postgres_connection connection_;
  statement_cache statements_;
};

backend::failure migrate(postgres_options options, const sql_text& sql) {
  auto& timeout = options.connection.timeout;
  timeout = apply_timeout(timeout);
  auto end = limit_clock::now() + timeout;
  postgres_connection connection{options.connection};
  auto got = connection.run_text(sql.render("migrate_locks"), end);
  return got.ok() ? backend::failure{} : explain_fault(got, options, true).why;
}

} // namespace

source_parts postgres_locks(const postgres_options& options,
                            const lock_layout& names) {
  auto sql = lock_sql(dialect::postgres, options.table, names);
  auto result = lock_source(
    options,
    [=] {
      return std::make_unique<postgres_pinned_store<postgres_lock_store>>(
        options, names);
    },
    [=] { return migrate(options, sql); }, {sql.render("create_locks")});
  result.login = options.connection.login;
  return result;
}

} // namespace leasehold::internal

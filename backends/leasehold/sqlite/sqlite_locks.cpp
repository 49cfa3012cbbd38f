// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sqlite/sqlite_connection.hpp"
#include "leasehold/sqlite/sqlite_statements.hpp"

#include <soci/soci.h>

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

/// A file that is reopened after an error.
class sqlite_file {
public:
  explicit sqlite_file(sqlite_options options) : options_(std::move(options)) {
    // nop
  }

  /// Runs `body`, which may throw, in a transaction.
  template <class Body>
  backend::failure run(bool writes, limit_clock::time_point end, Body body,
                       bool create = false) {
    auto in_commit = false;
    try {
      if (!connection_ || !connection_->is_current())
        connection_.emplace(options_, create, end);
      connection_->limit(end);
      auto& sql = connection_->sql();
      sql << (writes ? "begin immediate" : "begin");
      body(sql);
      in_commit = true;
      sql << "commit";
      return {};
    } catch (const std::exception& e) {
      connection_.reset();
      return explain_fault(e, options_, in_commit);
    }
  }

private:
  const sqlite_options options_;
  std::optional<sqlite_connection> connection_;
};

class sqlite_lock_store : public lock_store {
public:
  sqlite_lock_store(const sqlite_options& options, const lock_layout& names)
    : lock_store(options.timeout), clock_(options.clock), file_(options),
      sql_(lock_sql(dialect::sqlite, options.table, names)) {
    // nop
  }

protected:
  lock_answer run(lock_verb verb, duration ttl,
                  std::span<const lock_call> calls,
                  limit_clock::time_point end) override {
    lock_answer result;
    // A claim first only reads, and stops there if others hold all its locks.
    // Waiters thus do not take SQLite's write lock, which the holder needs.
    if (verb == lock_verb::claim) {
      result.why = file_.run(false, end, [&](soci::session& sql) {
        take_records(sql, calls, result);
      });
      auto is_held = [&](const lock_call& call) {
        return std::ranges::any_of(result.records, [&](auto& record) {
          return record.name == call.name && record.owner != call.owner
                 && record.expires_us > result.now_us;
        });
      };
      if (!result.why.ok() || std::ranges::all_of(calls, is_held))
        return result;
    }
    result.why = file_.run(true, end, [&](soci::session& sql) {
      auto deletes = verb == lock_verb::remove || verb == lock_verb::sweep;
      now_us_ = clock_();
      expires_us_ = now_us_ + (verb == lock_verb::sweep ? -ttl : ttl).count();
      if (deletes) {
        take_records(sql, calls, result);
        std::erase_if(result.records, [&](auto& record) {
          return (verb == lock_verb::sweep && record.expires_us >= expires_us_)
                 || std::ranges::none_of(calls, [&](auto& call) {
                      return record.name == call.name
                             && record.owner == call.owner;
                    });
        });
      }
      auto stmt = prepare(sql, statement_of(verb));
      for (auto& call : calls) {
        call_ = call;
        stmt.run();
      }
      if (!deletes)
        take_records(sql, calls, result);
      result.now_us = now_us_;
    });
    return result;
  }

  lock_answer look(const std::string& name,
                   limit_clock::time_point end) override {
    lock_answer result;
    result.why = file_.run(false, end, [&](soci::session& sql) {
      result.now_us = clock_();
      auto stmt = prepare(sql, "read_locks");
      for (auto more = stmt.first(); more; more = stmt.next())
        if (name.empty() || found_.name == name)
          result.records.push_back(
            {found_.name, found_.owner, found_expires_us_});
    });
    return result;
  }

private:
  sqlite_statement prepare(soci::session& session, std::string_view call) {
    return {session,
            sql_.render(call),
            {{":name", &call_.name},
             {":owner", &call_.owner},
             {":now", &now_us_},
             {":expires_at", &expires_us_},
             {"name", &found_.name},
             {"owner", &found_.owner},
             {"expires_at", &found_expires_us_}}};
  }

  void take_records(soci::session& sql, std::span<const lock_call> calls,
                    lock_answer& into) {
    into.records.clear();
    into.now_us = clock_();
    auto stmt = prepare(sql, "read_locks named");
    for (auto& call : calls) {
      call_ = call;
      if (stmt.run())
        into.records.push_back({found_.name, found_.owner, found_expires_us_});
    }
  }

  const store_clock clock_;
  sqlite_file file_;
  const sql_text sql_;

  // The parameters and the result of a statement.
  lock_call call_;
  long long now_us_ = 0;
  long long expires_us_ = 0;
  lock_call found_;
  long long found_expires_us_ = 0;
};

} // namespace

source_parts sqlite_locks(const sqlite_options& options,
                          const lock_layout& names) {
  auto create
    = lock_sql(dialect::sqlite, options.table, names).render("create_locks");
  auto migrate = [=] {
    return sqlite_file{options}.run(
      true, limit_clock::now() + apply_timeout(options.timeout),
      [&](soci::session& sql) { sql << create; }, true);
  };
  return lock_source(
    options,
    [=] { return std::make_unique<sqlite_lock_store>(options, names); },
    migrate, {create});
}

} // namespace leasehold::internal

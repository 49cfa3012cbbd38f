// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sqlite/sqlite_connection.hpp"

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
  failure run(bool writes, limit_clock::time_point end, Body body,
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
    : lock_store(options.timeout), clock_(options.clock), file_(options) {
    auto make = [&](std::string_view sql) {
      return with_names(sql, options.table, names);
    };
    claim_ = make("insert into <table> (<key>, <owner>, <expires>)"
                  " values (:name, :owner, :expires)"
                  " on conflict (<key>) do update"
                  " set <owner> = excluded.<owner>,"
                  " <expires> = excluded.<expires>"
                  " where <table>.<expires> <= :now"
                  " or <table>.<owner> = excluded.<owner>");
    extend_ = make("update <table> set <expires> = max(<expires>, :expires)"
                   " where <key> = :name and <owner> = :owner"
                   " and <expires> > :now");
    remove_ = make("delete from <table> where <key> = :name"
                   " and <owner> = :owner");
    sweep_ = remove_ + make(" and <expires> < :expires");
    // Without its table, SQLite would take an unknown column for a string.
    look_ = make("select <table>.<key>, <table>.<owner>, <table>.<expires>"
                 " from <table>");
    where_ = make(" where <key> = :name");
  }

protected:
  lock_answer run(lock_verb verb, duration ttl,
                  std::span<const lock_call> calls,
                  limit_clock::time_point end) override {
    lock_answer result;
    // Who waits for others shall not keep them from writing.
    if (verb == lock_verb::claim) {
      result.why = file_.run(false, end, [&](soci::session& sql) {
        take_records(sql, calls, result);
      });
      auto is_held = [&](const lock_call& call) {
        return std::any_of(
          result.records.begin(), result.records.end(), [&](auto& record) {
            return record.name == call.name && record.owner != call.owner
                   && record.expires_us > result.now_us;
          });
      };
      if (!result.why.ok() || std::all_of(calls.begin(), calls.end(), is_held))
        return result;
    }
    result.why = file_.run(true, end, [&](soci::session& sql) {
      auto deletes = verb == lock_verb::remove || verb == lock_verb::sweep;
      long long now = clock_();
      long long expires
        = verb == lock_verb::sweep ? now - ttl.count() : now + ttl.count();
      if (deletes) {
        take_records(sql, calls, result);
        std::erase_if(result.records, [&](auto& record) {
          return (verb == lock_verb::sweep && record.expires_us >= expires)
                 || std::none_of(calls.begin(), calls.end(), [&](auto& call) {
                      return record.name == call.name
                             && record.owner == call.owner;
                    });
        });
      }
      for (auto& call : calls) {
        using soci::use;
        if (verb == lock_verb::claim)
          sql << claim_, use(call.name, "name"), use(call.owner, "owner"),
            use(expires, "expires"), use(now, "now");
        else if (verb == lock_verb::extend)
          sql << extend_, use(expires, "expires"), use(call.name, "name"),
            use(call.owner, "owner"), use(now, "now");
        else if (verb == lock_verb::remove)
          sql << remove_, use(call.name, "name"), use(call.owner, "owner");
        else
          sql << sweep_, use(call.name, "name"), use(call.owner, "owner"),
            use(expires, "expires");
      }
      if (!deletes)
        take_records(sql, calls, result);
      result.now_us = now;
    });
    return result;
  }

  lock_answer look(const std::string& name,
                   limit_clock::time_point end) override {
    lock_answer result;
    result.why = file_.run(false, end, [&](soci::session& sql) {
      result.now_us = clock_();
      lock_record next;
      long long expires = 0;
      soci::statement stmt = (sql.prepare << look_, soci::into(next.name),
                              soci::into(next.owner), soci::into(expires));
      for (auto more = stmt.execute(true); more; more = stmt.fetch()) {
        next.expires_us = expires;
        if (name.empty() || next.name == name)
          result.records.push_back(next);
      }
    });
    return result;
  }

private:
  void take_records(soci::session& sql, std::span<const lock_call> calls,
                    lock_answer& into) {
    into.records.clear();
    into.now_us = clock_();
    for (auto& call : calls) {
      lock_record found;
      long long expires = 0;
      sql << look_ + where_, soci::into(found.name), soci::into(found.owner),
        soci::into(expires), soci::use(call.name, "name");
      found.expires_us = expires;
      if (sql.got_data())
        into.records.push_back(std::move(found));
    }
  }

  const store_clock clock_;
  sqlite_file file_;
  std::string claim_;
  std::string extend_;
  std::string remove_;
  std::string sweep_;
  std::string look_;
  std::string where_;
};

} // namespace

source_parts sqlite_locks(const sqlite_options& options,
                          const lock_layout& names) {
  auto create = with_names(create_locks_sql, options.table, names);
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

// SPDX-License-Identifier: Apache-2.0
//
// renew, checkpoint  so many updates in one transaction
// fair-renew         also checks the holder and that it has not released, and
//                    looks at each row's result
#include "limit.hpp"

#include <sqlite3.h>

#include <memory>

namespace {

class database {
public:
  explicit database(const std::string& path) {
    if (sqlite3_open(path.c_str(), &db_) != SQLITE_OK)
      limit::fail(sqlite3_errmsg(db_));
    sqlite3_busy_timeout(db_, 5000);
    run("pragma journal_mode = wal; pragma synchronous = full");
  }

  database(const database&) = delete;
  database& operator=(const database&) = delete;

  ~database() {
    sqlite3_close_v2(db_);
  }

  void run(const std::string& sql) {
    if (sqlite3_exec(db_, sql.c_str(), nullptr, nullptr, nullptr) != SQLITE_OK)
      limit::fail(sqlite3_errmsg(db_));
  }

  sqlite3_stmt* prepare(const std::string& sql) {
    sqlite3_stmt* result = nullptr;
    if (sqlite3_prepare_v3(db_, sql.c_str(), -1, SQLITE_PREPARE_PERSISTENT,
                           &result, nullptr)
        != SQLITE_OK)
      limit::fail(sqlite3_errmsg(db_));
    return result;
  }

  void step(sqlite3_stmt* stmt) {
    if (sqlite3_step(stmt) != SQLITE_DONE)
      limit::fail(sqlite3_errmsg(db_));
    sqlite3_reset(stmt);
  }

  int changes() {
    return sqlite3_changes(db_);
  }

private:
  sqlite3* db_ = nullptr;
};

limit::round batches(const limit::settings& s, int index) {
  auto db = std::make_shared<database>(s.url);
  auto with_state = s.operation == "checkpoint";
  auto is_fair = s.operation == "fair-renew";
  auto* begin = db->prepare("begin immediate");
  auto* commit = db->prepare("commit");
  auto* update = db->prepare(
    std::string{"update leasehold_limit set expires_at = ?3, updated_at = ?4"}
    + (with_state ? ", checkpoint = ?5" : "")
    + " where work_id = ?1 and fencing_token = ?2 and expires_at > ?4"
    + (is_fair
         ? " and exit_mode is null and holder_id = '" + limit::holder_id + "'"
         : ""));
  auto rows = std::make_shared<limit::picker>(s, index);
  auto state = std::make_shared<limit::states>(s.state_bytes);
  return [=] {
    db->step(begin);
    auto now = std::chrono::duration_cast<std::chrono::microseconds>(
                 std::chrono::system_clock::now().time_since_epoch())
                 .count();
    for (auto i : rows->next()) {
      auto id = limit::work_id(i);
      sqlite3_bind_text(update, 1, id.data(), static_cast<int>(id.size()),
                        SQLITE_STATIC);
      sqlite3_bind_int64(update, 2, i + 1);
      sqlite3_bind_int64(update, 3, now + limit::ttl_us);
      sqlite3_bind_int64(update, 4, now);
      if (with_state) {
        auto& x = state->next();
        sqlite3_bind_blob(update, 5, x.data(), static_cast<int>(x.size()),
                          SQLITE_STATIC);
      }
      db->step(update);
      if (is_fair && db->changes() != 1)
        limit::fail("a row was refused: " + id);
    }
    db->step(commit);
  };
}

} // namespace

int main(int argc, char** argv) {
  auto s = limit::parse(argc, argv);
  database own{s.url};
  own.run("drop table if exists leasehold_limit;"
          "create table leasehold_limit (work_id text primary key,"
          " holder_id text not null, fencing_token integer not null,"
          " expires_at integer not null, checkpoint blob, exit_mode text,"
          " prev_exit_mode text not null default 'none', prev_holder_id text,"
          " acquired_at integer not null default 0,"
          " updated_at integer not null default 0, request_id integer,"
          " checkpoint_seq integer) without rowid; begin");
  auto* insert = own.prepare(
    "insert into leasehold_limit (work_id, holder_id, fencing_token,"
    " expires_at) values (?1, ?2, ?3, 9000000000000000)");
  for (int i = 0; i < s.rows; ++i) {
    auto id = limit::work_id(i);
    sqlite3_bind_text(insert, 1, id.data(), -1, SQLITE_STATIC);
    sqlite3_bind_text(insert, 2, limit::holder_id.data(), -1, SQLITE_STATIC);
    sqlite3_bind_int64(insert, 3, i + 1);
    own.step(insert);
  }
  own.run("commit; pragma wal_checkpoint(truncate)");
  limit::run(s, [&](int i) { return batches(s, i); });
  own.run("drop table leasehold_limit");
}

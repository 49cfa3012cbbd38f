// SPDX-License-Identifier: Apache-2.0
//
// renew       one update over a batch, by the key and the token
// fair-renew  the same, prepared, which also checks the holder, the release and
//             the expiry. A full count says that each row was renewed.
//
// The URL is mysql://USER:PASSWORD@HOST:PORT/DATABASE, in plain characters.
#include "limit.hpp"

#include <mysql.h>

#include <array>
#include <memory>

namespace {

class connection {
public:
  explicit connection(const std::string& url)
    : conn_(mysql_init(nullptr), mysql_close) {
    std::array<char, 100> user{};
    std::array<char, 100> password{};
    std::array<char, 100> host{};
    std::array<char, 100> database{};
    unsigned port = 0;
    if (std::sscanf(url.c_str(), "mysql://%99[^:]:%99[^@]@%99[^:]:%u/%99s",
                    user.data(), password.data(), host.data(), &port,
                    database.data())
        != 5)
      limit::fail("not such a URL: " + url);
    if (mysql_real_connect(conn_.get(), host.data(), user.data(),
                           password.data(), database.data(), port, nullptr,
                           CLIENT_FOUND_ROWS)
        == nullptr)
      limit::fail(mysql_error(conn_.get()));
    run("set session transaction isolation level read committed");
  }

  /// Returns how many rows it was about.
  std::size_t run(const std::string& sql) {
    if (mysql_real_query(conn_.get(), sql.data(), sql.size()) != 0)
      limit::fail(mysql_error(conn_.get()));
    return mysql_affected_rows(conn_.get());
  }

  std::shared_ptr<MYSQL_STMT> prepare(const std::string& sql) {
    auto* result = mysql_stmt_init(conn_.get());
    if (mysql_stmt_prepare(result, sql.data(), sql.size()) != 0)
      limit::fail(mysql_stmt_error(result));
    return {result, [open = conn_](MYSQL_STMT* x) { mysql_stmt_close(x); }};
  }

private:
  std::shared_ptr<MYSQL> conn_;
};

const std::string now
  = "timestampdiff(microsecond, '1970-01-01', utc_timestamp(6))";

const std::string update = "update leasehold_limit set expires_at = " + now
                           + " + " + std::to_string(limit::ttl_us)
                           + ", updated_at = " + now
                           + " where (work_id, fencing_token) in (";

limit::round renewals(const limit::settings& s, int index) {
  auto conn = std::make_shared<connection>(s.url);
  auto rows = std::make_shared<limit::picker>(s, index);
  return [=] {
    auto sql = update;
    auto& picked = rows->next();
    for (auto i : picked)
      sql += "('" + limit::work_id(i) + "'," + std::to_string(i + 1) + "),";
    sql.back() = ')';
    if (conn->run(sql) != picked.size())
      limit::fail("rows are missing");
  };
}

limit::round fair_renewals(const limit::settings& s, int index) {
  auto sql = update;
  for (int i = 0; i < s.batch; ++i)
    sql += "(?,?),";
  sql.back() = ')';
  auto stmt = connection{s.url}.prepare(
    sql + " and holder_id = '" + limit::holder_id
    + "' and exit_mode is null and expires_at > " + now);
  auto rows = std::make_shared<limit::picker>(s, index);
  std::vector<std::pair<std::string, std::int64_t>> leases;
  leases.reserve(static_cast<std::size_t>(s.rows));
  for (int i = 0; i < s.rows; ++i)
    leases.emplace_back(limit::work_id(i), i + 1);
  return [=, values = std::vector<MYSQL_BIND>{}]() mutable {
    auto add = [&](enum_field_types type, void* bytes, std::size_t size) {
      auto& x = values.emplace_back();
      x.buffer_type = type;
      x.buffer = bytes;
      x.buffer_length = size;
    };
    values.clear();
    auto& picked = rows->next();
    for (auto i : picked) {
      auto& [id, token] = leases[static_cast<std::size_t>(i)];
      add(MYSQL_TYPE_BLOB, id.data(), id.size());
      add(MYSQL_TYPE_LONGLONG, &token, sizeof token);
    }
    if (mysql_stmt_bind_param(stmt.get(), values.data()) != 0
        || mysql_stmt_execute(stmt.get()) != 0)
      limit::fail(mysql_stmt_error(stmt.get()));
    if (mysql_stmt_affected_rows(stmt.get()) != picked.size())
      limit::fail("rows were refused");
  };
}

} // namespace

int main(int argc, char** argv) {
  auto s = limit::parse(argc, argv);
  connection own{s.url};
  own.run("drop table if exists leasehold_limit");
  own.run("create table leasehold_limit (work_id varbinary(512) primary key,"
          " holder_id varbinary(512) not null, fencing_token bigint not null,"
          " expires_at bigint not null, checkpoint longblob,"
          " checkpoint_bytes bigint, exit_mode varchar(16),"
          " prev_exit_mode varchar(16) not null default 'none',"
          " prev_holder_id varbinary(512), acquired_at bigint not null,"
          " updated_at bigint not null, request_id bigint,"
          " checkpoint_seq bigint)");
  std::string values;
  for (int i = 0; i < s.rows; ++i)
    values += (i == 0 ? "('" : ",('") + limit::work_id(i) + "','"
              + limit::holder_id + "'," + std::to_string(i + 1)
              + ",9000000000000000,0,0)";
  own.run("insert into leasehold_limit (work_id, holder_id, fencing_token,"
          " expires_at, acquired_at, updated_at) values "
          + values);
  auto make = s.operation == "fair-renew" ? fair_renewals : renewals;
  limit::run(s, [&](int i) { return make(s, i); });
  own.run("drop table leasehold_limit");
}

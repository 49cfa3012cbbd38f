// SPDX-License-Identifier: Apache-2.0
//
// A new table on the SQL server that a script of tests/support has started for
// the test, and functions that disturb the table. If LEASEHOLD_TEST_SOCI is
// set, the table belongs to the SOCI store.
#pragma once

#include "support/soci_table.hpp"
#include "transactions/session.hpp"

#include <boost/test/unit_test.hpp>

#include <fstream>
#include <thread>

namespace leasehold::test {

class sql_server {
public:
  sql_server() {
    connect();
    BOOST_TEST_REQUIRE(source().apply_schema().detail == "");
  }

  /// Opens a source that knows no earlier token, like a new process.
  backend::store_source source(duration timeout = std::chrono::seconds{60},
                               const std::string& user = "lease",
                               const std::string& password = "lease") const {
    return backend::store_source{
      server.url_on(server.port()) + parameters,
      {.table = table, .timeout = timeout, .get_credentials = [=] {
         return backend::credentials{user, password};
       }}};
  }

  /// Makes later sources count their tokens from 1.
  void use_counter() {
    parameters = server.url_on(0).starts_with("soci:") ? " tokens=counter"
                                                       : "?tokens=counter";
  }

  std::string parameters;

  /// Opens the administrator's session.
  void connect() {
    side = std::make_unique<soci::session>();
    if (is_firebird)
      side->open(server.connection_string(server.port()));
    else
      side->open(parameters_for(admin_url(), "admin"));
  }

  /// Runs a statement, in which `TABLE` stands for the name of the table.
  void run(const std::string& text) const {
    *side << internal::replace_all(text, "TABLE", quoted_table());
    if (is_firebird && !is_locking_)
      side->commit();
  }

  long long number(const std::string& query) const {
    long long result = 0;
    *side << query, soci::into(result);
    if (is_firebird && !is_locking_)
      side->commit();
    return result;
  }

  /// Returns the SQL condition that selects the rows of a record.
  std::string is_record(const std::string& work_id) const {
    return is_soci ? "lease_key = '" + internal::to_hex(work_id) + "'"
                   : "work_id = '" + work_id + "'";
  }

  /// Locks records, as a transaction does that somebody has left open in a
  /// terminal.
  void lock_records(const std::vector<std::string>& work_ids) {
    is_locking_ = true;
    side->begin();
    for (auto& id : work_ids)
      run(std::string{"update TABLE set "}
          + (is_soci ? "lease_size = lease_size" : "updated_at = updated_at")
          + " where " + is_record(id));
  }

  /// Locks the table against writers, as some dumps do.
  void lock_table(const std::string& only_record) {
    if (is_firebird)
      return lock_records({only_record});
    side->begin();
    run(is_postgres ? "lock table TABLE in exclusive mode"
                    : "lock tables TABLE read");
  }

  void unlock() {
    side->rollback();
    is_locking_ = false;
    if (is_mysql)
      run("unlock tables");
  }

  void set_counter(std::int64_t last) const {
    auto text = std::to_string(last);
    run(is_soci ? "update TABLE set lease_record = '" + text
                    + "' where lease_key = '0'"
        : is_postgres ? "alter sequence " + table + "_seq restart "
                          + std::to_string(last + 1)
                      : "update " + table + "_seq set last_number = " + text);
  }

  /// The number of the store's connections, as the server counts them.
  long long connections() const {
    soci::session watch;
    if (is_firebird)
      watch.open(server.connection_string(server.port()));
    else
      watch.open(parameters_for(admin_url(), "admin"));
    long long result = 0;
    watch << "select count(*) " + from_sessions(), soci::into(result);
    return result - (is_firebird ? 2 : 0);
  }

  /// Waits until there are at most `most` connections. Returns false after a
  /// timeout.
  bool await_connections(long long most) const {
    auto end = std::chrono::steady_clock::now() + std::chrono::seconds{30};
    while (connections() > most) {
      if (std::chrono::steady_clock::now() > end)
        return false;
      std::this_thread::sleep_for(std::chrono::milliseconds{20});
    }
    return true;
  }

  void end_sessions() const {
    if (is_postgres)
      number("select count(pg_terminate_backend(pid)) " + from_sessions());
    while (auto id = is_mysql
                       ? number("select coalesce(min(id), 0) " + from_sessions()
                                + " and command <> 'Killed'")
                       : 0)
      try {
        run("kill " + std::to_string(id));
      } catch (const soci::soci_error&) {
        // The connection has already ended by itself.
      }
    BOOST_TEST_REQUIRE(await_connections(0));
  }

  void become_replica() {
    if (is_mysql)
      return run("set global read_only = 1");
    server("stop");
    std::ofstream{environment("PGDATA") + "/standby.signal"}.flush();
    server("start");
    connect();
  }

  void promote() const {
    run(is_mysql ? "set global read_only = 0"
                 : "do $$ begin perform pg_promote(); end $$");
  }

  const any_server server;
  const bool is_soci = !any_server::soci_database().empty();
  const bool is_postgres = server.url.starts_with("postgres");
  const bool is_mysql = server.url.starts_with("mysql");
  const bool is_firebird = server.url.starts_with("firebird");
  const std::string table = "faulty_" + std::to_string(++count_);
  std::unique_ptr<soci::session> side;

private:
  /// The administrator's URL, which bypasses any connection pooler.
  std::string admin_url() const {
    return is_postgres ? environment("LEASEHOLD_TEST_POSTGRES_ADMIN")
                       : server.url;
  }

  std::string quoted_table() const {
    return is_firebird ? '"' + table + '"' : table;
  }

  std::string from_sessions() const {
    return is_postgres ? "from pg_stat_activity where usename = 'lease'"
           : is_mysql
             ? "from information_schema.processlist where user = 'lease'"
             : "from mon$attachments where mon$system_flag = 0";
  }

  static inline int count_ = 0;
  bool is_locking_ = false;
};

} // namespace leasehold::test

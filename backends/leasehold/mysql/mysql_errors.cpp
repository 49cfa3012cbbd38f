// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_store.hpp"

#include <string>

namespace leasehold::internal {

namespace {

/// `detail` is the advice, if any. Sets `shows_values` if the server's message
/// may contain more than the names of tables and users.
statement_fault classify(unsigned number, bool& shows_values) {
  statement_fault fault;
  auto& result = fault.why;
  result.code = ec::store_failed;
  switch (number) {
    case 1205: // lock wait timeout
      fault.locked_row = true;
      result.detail
        = "look for an open transaction in information_schema.innodb_trx";
      [[fallthrough]];
    case 1020: // the record has changed since it was read
    case 1412: // the table was rebuilt meanwhile
    case 1213: // deadlock; on a Galera cluster also a lost certification
    case 3101: // the same, of Group Replication
      result.code = ec::unavailable;
      fault.retry = true;
      break;
    case 1047: // a cluster node that is not ready
    case 1053: // shutdown
    case 1152: // connection aborted
    case 1158: // the server could not read or write in time
    case 1159:
    case 1160:
    case 1161:
    case 1184: // connection aborted
    case 1290: // read-only server
    case 1792: // read-only transaction
    case 1836: // read-only mode
    case 1927: // connection killed
    case 3032: // offline mode
    case 3168: // not available
    case 3169: // session killed
    case 4031: // idle for too long
    case 4081: // the memory of all connections, MySQL
    case 9001: // ProxySQL has found no server in time
      result.code = ec::unavailable;
      fault.reconnect = true;
      break;
    case 5:    // memory
    case 1021: // disk full
    case 1028: // killed while sorting
    case 1037: // memory
    case 1038:
    case 1040: // connections
    case 1041:
    case 1114: // table full
    case 1135: // threads
    case 1203: // connections of the user
    case 1206: // lock table full
    case 1226: // a limit of the user
    case 1317: // query killed
    case 1461: // prepared statements
    case 1637: // transactions
    case 1689: // a wait for a lock was aborted
    case 1969: // time limit, MariaDB
    case 3024: // time limit, MySQL
    case 3044: // memory
      result.code = ec::unavailable;
      break;
    case unfit_number:
      result.also = ec::config_invalid;
      fault.reconnect = true;
      break;
    case 1048: // no token: the counter has no row
      shows_values = true;
      [[fallthrough]];
    case 1049: // no database
    case 1054: // no column
    case 1146: // no table
    case 1364: // an added column without a default
      result.also = ec::schema_missing;
      break;
    case 1264: // out of range
    case 1292:
    case 1366:
    case 1406: // too long
      result.code = ec::invalid_argument;
      [[fallthrough]];
    case 1062: // an added unique key
    case 1452: // an added foreign key
    case 1690: // integer overflow
      shows_values = true;
      [[fallthrough]];
    case 3819: // check constraint, MySQL
    case 4025: // check constraint, MariaDB
      fault.bad_row = true;
      break;
    case 1118: // larger than a tenth of the redo log
    case 1153: // packet too large
    case 1301:
    case 2020:
      result.code = ec::state_too_large;
      result.detail = "store less, or raise max_allowed_packet and "
                      "innodb_log_file_size on the server";
      break;
    case 1044: // permissions
    case 1142:
    case 1143:
      result.detail = "grant the user select, insert, update and delete on the "
                      "table and on its counter";
      break;
    case 1059: // the name of a constraint, which begins with the table's
      result.detail = "choose a table name of at most 54 characters";
      break;
    case 1665:
      result.detail = "set binlog_format to row or mixed on the server";
      break;
    default:
      if (is_refused_login(number)) {
        fault.reconnect = true;
        result.detail = "check the user and password in the URL; a user that "
                        "requires TLS also needs ?ssl-ca=FILE";
      } else {
        shows_values = true;
      }
  }
  return fault;
}

} // namespace

bool is_passing_refusal(unsigned number) {
  auto shows_values = false;
  return classify(number, shows_values).why.code == ec::unavailable;
}

statement_fault explain_fault(const mysql_reply& res,
                              const mysql_options& options, bool uncertain) {
  if (res.state == mysql_reply::status::lost) {
    auto code = uncertain ? ec::unknown_outcome : ec::unavailable;
    return {{res.number == 2020 ? ec::state_too_large : code, ec::none,
             "MySQL: " + res.message}};
  }
  if (!uncertain && (res.number == 3819 || res.number == 4025)
      && res.message.find("leasehold_sealed_") != std::string::npos)
    return {{ec::store_failed, ec::none, sealed_text}};
  auto shows_values = false;
  auto fault = classify(res.number, shows_values);
  auto& result = fault.why;
  auto advice = result.detail;
  result.detail
    = "MySQL: " + (shows_values ? "the server refused it" : res.message);
  if (res.number != unfit_number)
    result.detail += " (error " + std::to_string(res.number) + ")";
  if (result.also == ec::schema_missing)
    result.detail += "; run " + apply_command(options.display) + " for table "
                     + options.table.plain();
  else if (res.number == 1690)
    result.detail
      = "MySQL: token space exhausted: the fencing_token of this "
        "lease, or last_number in table "
        + options.table.plain()
        + "_seq, is at or near the maximum; if it was set by accident, correct "
          "it, or delete the record with `leasehold forget`";
  else if (!advice.empty())
    result.detail += "; " + advice;
  // A packet that may have committed is not retried, neither whole nor in
  // parts.
  if (uncertain)
    return {.why = {ec::unknown_outcome, ec::none, result.detail},
            .reconnect = fault.reconnect};
  return fault;
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/server_errors.hpp"

namespace leasehold::internal {

statement_fault classify_sqlstate(std::string_view sqlstate) {
  auto is = [&](std::string_view x) { return sqlstate == x; };
  auto in_class = [&](std::string_view x) { return sqlstate.starts_with(x); };
  statement_fault fault;
  auto& result = fault.why;
  result.code = ec::store_failed;
  if (is("40P01") || is("40001")) {
    result.code = ec::unavailable;
    fault.retry = true;
  } else if (is("26000") || is("42P05")) {
    // A prepared statement is missing, or a duplicate.
    result.code = ec::unavailable;
    fault.retry = true;
    fault.reconnect = true;
  } else if (is("0A000")) {
    result.also = ec::config_invalid;
    fault.is_unsupported = true;
  } else if (is("25006")) {
    result.code = ec::unavailable;
    fault.reconnect = true;
  } else if (is("42P01") || is("42703") || is("3F000") || is("42P10")
             || is("23502")) {
    // A table, column, schema or unique key is missing, or the token column has
    // no default.
    result.also = ec::schema_missing;
  } else if (is("22021") || is("22P05") || is("22008") || is("22003")) {
    // Text that the database's encoding cannot hold; a time out of range.
    result.code = ec::invalid_argument;
    fault.bad_row = true;
  } else if (is("2200H")) {
    // The sequence is exhausted. That affects every row, so `bad_row` is not
    // set, unlike for the other errors of class 22.
  } else if (in_class("22") || in_class("23")) {
    fault.bad_row = true;
  } else if (is(unfit_state) || is("3D000")) {
    // The server's settings could lose leases, or the database does not exist.
    result.also = ec::config_invalid;
  } else if (is("XX001") || is("XX002")) {
    result.also = ec::not_a_store;
  } else if (in_class("08") || in_class("40") || in_class("53")
             || in_class("55") || in_class("57")) {
    result.code = ec::unavailable;
    fault.locked_row = is("55P03");
  }
  return fault;
}

bool lacks_feature(std::string_view sqlstate, std::string_view message) {
  return sqlstate == "0A000" || sqlstate == "42601" || sqlstate == "42883"
         || (sqlstate == "42704" && message.contains("parameter"));
}

bool is_refused_login(unsigned number) noexcept {
  switch (number) {
    case 1044: // no right to the database
    case 1045: // wrong user or password
    case 1130: // not from this host
    case 1698: // another way to log in
    case 1862: // password expired
    case 3118: // account locked
    case 3159: // not without encryption
    case 4151: // account locked, MariaDB
      return true;
    default:
      return false;
  }
}

statement_fault classify_mysql_error(unsigned number) {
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
    case 1193: // an unknown variable
    case 1235: // not supported
      result.also = ec::config_invalid;
      result.detail = std::string_view{unsupported_advice}.substr(2);
      fault.is_unsupported = true;
      break;
    case unfit_number:
      result.also = ec::config_invalid;
      fault.reconnect = true;
      break;
    case 1048: // no token: the counter has no row
      fault.shows_values = true;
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
      fault.shows_values = true;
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
        result.detail
          = number == 3159
              ? "the server demands TLS; remove ssl-mode=disabled from the URL"
              : "check the user and password in the URL, and whether the "
                "server or the user demands TLS";
      } else {
        fault.shows_values = true;
      }
  }
  return fault;
}

} // namespace leasehold::internal

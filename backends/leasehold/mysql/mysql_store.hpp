// SPDX-License-Identifier: Apache-2.0
//
// The interface between the files of this directory. README.md has the rules.
#pragma once

#include "leasehold/locks/lock_store.hpp"
#include "leasehold/mysql/mysql_connection.hpp"
#include "leasehold/sql/schema.hpp"
#include "leasehold/url/drivers.hpp"

namespace leasehold::internal {

struct mysql_options : table_options {
  mysql_connection_options connection;
};

backend::store_ptr make_mysql_store(const mysql_options& options);

/// The connection of a session from `make_mysql_store`.
mysql_connection& mysql_connection_of(backend::store& session);

std::unique_ptr<table_transfer> make_mysql_transfer(mysql_options options);

/// Connects, and refuses a server that is too old for leases.
mysql_reply check_version(mysql_connection& connection,
                          limit_clock::time_point end);

/// Compares the database with the schema. It also fails if the token counter is
/// behind the tokens in the rows.
backend::failure check_mysql_schema(const mysql_options& options,
                                    mysql_connection& connection);

/// Creates or upgrades the tables, and advances a token counter that is behind
/// the tokens in the rows.
backend::failure apply_mysql_schema(mysql_options options);

source_parts mysql_locks(const mysql_options& options,
                         const lock_layout& names);

/// Classifies the error of a failed packet. `uncertain` says that the packet
/// may have taken effect anyway.
statement_fault explain_fault(const mysql_reply& res,
                              const mysql_options& options, bool uncertain);

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// The interface between the files of this directory. README.md has the rules.
#pragma once

#include "leasehold/locks/lock_store.hpp"
#include "leasehold/postgres/postgres_connection.hpp"
#include "leasehold/sql/schema.hpp"
#include "leasehold/url/drivers.hpp"

#include <memory>
#include <string>
#include <vector>

namespace leasehold::internal {

struct postgres_options : table_options {
  connection_options connection;

  /// Whether to use NOTIFY and LISTEN for releases.
  bool notify = true;
};

backend::store_ptr make_postgres_store(const postgres_options& options);

/// The connection of a session from `make_postgres_store`.
postgres_connection& postgres_connection_of(backend::store& session);

std::unique_ptr<backend::listener>
make_postgres_listener(const postgres_options& options, backend::on_freed tell);

std::unique_ptr<table_transfer>
make_postgres_transfer(postgres_options options);

/// The channel on which the releases of a table are announced.
std::string channel_of(const table_name& table);

std::vector<std::string>
postgres_schema_statements(const postgres_options& options);

/// Compares the database with the schema. With `is_brief`, it reads only a
/// sample of a large table.
backend::failure check_postgres_schema(const postgres_options& options,
                                       postgres_connection& connection,
                                       bool is_brief);

backend::failure apply_postgres_schema(postgres_options options);

source_parts postgres_locks(const postgres_options& options,
                            const lock_layout& names);

/// See store_client::url_of.
std::string postgres_url_of(soci::session& sql);

/// Classifies the error of a failed statement, and adds advice to its message.
statement_fault explain_fault(const reply& res, const postgres_options& options,
                              bool is_write);

} // namespace leasehold::internal

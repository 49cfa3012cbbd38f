// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/postgres/postgres_store.hpp"
#include "leasehold/sql/details.hpp"

#include <array>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// Columns that a table shared with another program may lack.
inline constexpr std::array<std::string_view, 3> own_columns{
  "request_id", "checkpoint_seq", "free_since"};

/// Returns once all earlier commits are on disk, and on synchronous standbys.
inline constexpr std::string_view flush_sql
  = "select pg_logical_emit_message(true, 'leasehold', '')";

/// A statement for many rows, and the same for one: without arrays it is
/// faster, and a large state does not pass through the server's work memory.
struct batch_statement {
  prepared_statement many;
  prepared_statement one;
};

/// The statements of the lease store, for one table.
struct postgres_statements {
  /// `sequence` is a SQL literal, or empty if the sequence is unknown.
  postgres_statements(const postgres_options& options, bool has_own_columns,
                      const table_format& format, const std::string& sequence);

  /// `acquire_with` also takes contact, schedule and version.
  batch_statement acquire, acquire_with, pasts, held, read, checkpoint, renew,
    release, forget, fence, annotate, retake, rewrite;
  prepared_statement await_first, locked, flush, sweep, find_sequence, catch_up,
    columns, digests, renew_alike;

  /// Without and with an upper bound; each for all of `listed_extras`.
  std::array<prepared_statement, listed_extras.size()> list_from, list_between;
};

/// FROM and WHERE clauses for a table `t`, the sequence `s` of its tokens, the
/// settings `q` of that, and `joins`. No row unless the column's default names
/// the sequence directly. A condition must pass `q.seqrelid` to a function for
/// sequences: the server may test `s` before it knows that to be one.
std::string from_sequence_of(const table_name& table,
                             const std::string& joins = {});

} // namespace leasehold::internal

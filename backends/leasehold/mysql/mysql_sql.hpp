// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/mysql/mysql_store.hpp"
#include "leasehold/sql/details.hpp"

#include <array>
#include <cstddef>
#include <optional>
#include <string>

namespace leasehold::internal {

/// Statements that travel together, with <names> for the values of a call.
struct mysql_packet {
  std::string text;

  /// The position of the commit among the statements, if there is one.
  std::optional<std::size_t> commit;
};

/// The packets of the lease store, for one table.
struct mysql_packets {
  mysql_packets(const mysql_options& options, const table_format& format);

  mysql_packet look, claim, locked, read, checkpoint, large_checkpoint, renew,
    renew_alike, release, forget, behind, catch_up, fence, annotate, sweep,
    pasts, transactions, probe_details, probe_history, rewrite;

  /// For each of `listed_extras`.
  std::array<mysql_packet, listed_extras.size()> list;
};

} // namespace leasehold::internal

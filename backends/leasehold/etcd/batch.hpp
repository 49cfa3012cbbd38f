// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/chunks.hpp"
#include "leasehold/etcd/table.hpp"

namespace leasehold::internal::etcd {

/// The bytes are a third of what etcd takes by default.
inline constexpr chunk_limits batch_limits{
  records_per_transaction, std::size_t{512} * 1024, max_inline_state};

/// Runs the `chosen` operations, which have different work IDs and fit into one
/// transaction, and sets their results. Returns why no more should be tried in
/// this call, if so.
failure run_batch(table_session& session, std::span<const operation> ops,
                  const indexes& chosen, std::vector<outcome>& results);

} // namespace leasehold::internal::etcd

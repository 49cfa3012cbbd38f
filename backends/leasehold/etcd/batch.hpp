// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/chunks.hpp"
#include "leasehold/etcd/table.hpp"

namespace leasehold::internal::etcd {

/// How much one transaction may carry. The limit in bytes is a third of etcd's
/// default limit for a request.
inline constexpr chunk_limits batch_limits{
  records_per_transaction, std::size_t{512} * 1024, max_inline_state};

/// Runs the `chosen` operations, and sets their results. They must have
/// different work IDs, and fit into one transaction. Returns a failure if the
/// caller should not try its remaining operations.
backend::failure run_batch(table_session& session,
                           std::span<const operation> ops,
                           const indexes& chosen,
                           std::vector<outcome>& results);

} // namespace leasehold::internal::etcd

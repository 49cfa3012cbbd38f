// SPDX-License-Identifier: Apache-2.0
//
// Small facts about the calls of any store.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/failure.hpp"
#include "leasehold/identifier.hpp"

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

/// An outcome, listing or report that has failed for the reason `why`. Its
/// other fields are those of `rest`. This is the reverse of `to_failure`.
template <has_failure_fields Result = backend::outcome,
          has_failure_fields Why = failure>
Result result_of(const Why& why, Result rest = {}) {
  rest.code = why.code;
  rest.also = why.also;
  rest.detail = why.detail;
  return rest;
}

/// An outcome, listing or sweep result that has failed.
template <class Result>
Result failed_with(ec code, std::string_view detail) {
  Result result;
  result.code = code;
  result.detail = detail;
  return result;
}

/// The work ID or the prefix that `query` selects.
inline const std::string& start_of(const backend::list_query& query) {
  return query.work_id.empty() ? query.prefix : query.work_id;
}

/// Whether `query` selects `work_id`, apart from its cursor and its limit.
inline bool selects(const backend::list_query& query,
                    std::string_view work_id) {
  return query.work_id.empty() ? work_id.starts_with(query.prefix)
                               : work_id == query.work_id;
}

/// Whether a scan in byte order, which has collected `result` so far, stops at
/// `work_id`.
inline bool ends_listing(const backend::list_query& query,
                         const backend::listing& result,
                         std::string_view work_id) {
  return !selects(query, work_id)
         || (query.limit != 0 && result.rows.size() == query.limit);
}

/// Whether an operation carries so large a state that smaller calls may
/// overtake it.
inline bool has_large_state(const backend::operation& op) noexcept {
  return op.state && op.state->size() > backend::small_state_bytes;
}

/// A query that matches no record. Its answer shows that the store works, and
/// has the store's time.
inline backend::list_query probe_query() {
  return {.work_id = std::string{reserved_prefix}};
}

/// How the clock of a store stands to another one.
struct clock_difference {
  ec code = ec::none;

  /// How far the store's clock is ahead; negative if it is behind.
  duration ahead{0};

  /// `ahead` is right within this, half the time that the store took.
  duration tolerance{0};

  std::string detail;
};

/// Asks the store for its time, a few times, and keeps the best answer. Leases
/// do not depend on the difference, but people who compare times do, and a
/// large one says that some clock is wrong.
clock_difference compare_clocks(backend::store& st, const store_clock& ours);

/// Splits a batch so that each part has at most one operation per work ID: part
/// k holds the k-th operation on each. Returns indexes into `ops`, each part in
/// byte order of the work IDs, in which rows can be locked without deadlocks.
std::vector<std::vector<std::size_t>>
split_by_work_id(std::span<const backend::operation> ops);

} // namespace leasehold::internal

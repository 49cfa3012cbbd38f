// SPDX-License-Identifier: Apache-2.0
//
// A node's limits, which clients observe too, and its access rules.
#pragma once

#include "leasehold/backend/calls.hpp"
#include "leasehold/failure.hpp"
#include "leasehold/network/options.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::network {

inline constexpr std::size_t mebibyte = std::size_t{1} << 20;

/// The most operations in a request, and the most rows in a reply.
inline constexpr std::uint32_t max_batch = 4096;

/// The most acquires and reads of one work ID that a connection may have in
/// flight, since each may return the state.
inline constexpr int max_state_copies = 8;

/// The most unanswered requests on one connection.
inline constexpr std::size_t max_outstanding = 64;

/// A message may be this much larger than the largest state.
inline constexpr std::size_t message_allowance = 4 * mebibyte;

inline bool may_return_state(const backend::operation& op) noexcept {
  return op.kind == backend::op_kind::acquire
         || op.kind == backend::op_kind::read;
}

/// The most bytes of states in one reply, for operations that let the node
/// leave a state out for a later read. States under 1 KiB are always included.
inline constexpr std::size_t inline_state_bytes = mebibyte / 4;

/// The second error code (`also`) of a `store_failed` with which the node
/// refuses a request beyond its `node_rights`.
inline constexpr auto not_allowed = ec::invalid_argument;

/// Whether an answer blames the node or its database, and not the request.
inline bool is_store_fault(ec code, ec also) noexcept {
  return is_outage(code) || (code == ec::store_failed && also != not_allowed);
}

using internal::probe_query;

/// How many of the first `ops` fit into a request of about `max_bytes`. At
/// least one, unless there is none.
std::size_t batch_length(std::span<const backend::operation> ops,
                         std::size_t max_bytes);

/// Applies `node_rights`.
class access_rules {
public:
  /// @throws std::runtime_error if a prefix is invalid.
  explicit access_rules(node_rights rights);

  bool is_restricted() const noexcept;

  /// Checks that `op` is allowed.
  internal::fallible<> check(const backend::operation& op) const;

  bool hides_work() const noexcept;

  /// Whether the rights have a holder prefix, and `holder_id` starts with it.
  bool owns_holder(std::string_view holder_id) const;

  /// Whether clients may see the record of a unit or an entity. For an entity,
  /// the work prefixes are matched against "TYPE:ID". `fleet_screen` decides
  /// about the records of pool members and of operators' requests.
  bool may_see(std::string_view work_id) const;

  /// Returns disjoint prefixes, in byte order, that cover the work IDs under
  /// `prefix` which clients may see.
  std::vector<std::string> visible_parts(const std::string& prefix) const;

  /// The cursor for the next page of a listing whose last row was `work_id`. It
  /// skips the entities that clients may not see.
  std::string cursor_after(const std::string& work_id) const;

  /// The work prefixes, sorted and disjoint.
  const std::vector<std::string>& work_parts() const noexcept {
    return work_;
  }

private:
  node_rights rights_;
  /// The prefixes of visible units, of visible entities, and of both together.
  /// Each list is sorted and disjoint.
  std::vector<std::string> work_;
  std::vector<std::string> entities_;
  std::vector<std::string> visible_;
};

} // namespace leasehold::network

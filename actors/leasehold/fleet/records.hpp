// SPDX-License-Identifier: Apache-2.0
//
// Encodes members (running pools) and wishes (operators' requests, such as
// pauses) as records of the store. key_values.hpp has their format.
#pragma once

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/view.hpp"

#include <optional>
#include <string>
#include <vector>

namespace leasehold::fleet {

/// The ttl of the short lease that is held while a record is edited, such as
/// that of an operator's request.
inline constexpr duration writer_ttl = std::chrono::seconds{5};

/// A member record whose times lie further in the future than this was written
/// while the store's clock was wrong.
inline constexpr duration clock_tolerance = std::chrono::minutes{1};

std::string record_id(const wish& x);

/// The name that the history shows for the operator `by`.
inline std::string name_or_operator(const std::string& by) {
  return by.empty() ? "operator" : by;
}

/// The holder ID under which the operator's request `x` is written. For a
/// trigger or a handover it is `x.subject`, so that a node can tell from the
/// holder ID whose work a call is about. Otherwise it is the operator's name.
std::string writer_of(const wish& x);

/// Whether `work_id` is the record of a trigger or a handover of this subject.
bool is_wish_about(std::string_view work_id, std::string_view subject);

std::string encode(member x);

std::string encode(wish x);

std::optional<member> decode_member(const backend::row& record);

std::optional<wish> decode_wish(const backend::row& record);

/// The lines that a node appends to the member record of a client, to name the
/// client's `group`. Later lines override earlier ones, so they also rename the
/// pool to a name that no other group has. With `has_direct_peers` the name
/// stays, so that the pool shares its units with members that use the store
/// directly.
std::string group_lines(const member& x, const std::string& group,
                        bool has_direct_peers);

/// Removes the lines of `group_lines` from a record. Returns the group, or an
/// empty string.
std::string cut_group_lines(backend::row& record);

/// As `to_view`, but with the names that nodes gave to their clients' pools.
view to_view_by_group(const backend::listing& records);

bool is_held(const backend::row& record, std::int64_t now_us);

bool is_in_force(const wish& x, std::int64_t now_us);

/// Returns the tokens of the records that can be deleted: those of members that
/// are gone, and of operators' requests that have ended.
std::vector<token> leftovers(const backend::listing& records);

backend::list_query holder_query(std::string_view work_id);

holder_info to_holder(std::string_view work_id, const backend::listing& got);

} // namespace leasehold::fleet

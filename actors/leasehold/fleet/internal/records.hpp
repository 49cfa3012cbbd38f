// SPDX-License-Identifier: Apache-2.0
//
// Members and wishes as records of the store. A state is lines of `key value`;
// readers skip keys that they do not know.
#pragma once

#include "leasehold/fleet/view.hpp"

#include <optional>
#include <string>
#include <vector>

namespace leasehold::fleet {

inline constexpr std::string_view wish_prefix = "leasehold:wish/";

/// As identifier_problem, and refuses reserved names.
std::string_view work_id_problem(std::string_view id) noexcept;

std::string record_id(const wish& x);

std::string encode(member x);

std::string encode(wish x);

std::optional<member> decode_member(const backend::row& record);

std::optional<wish> decode_wish(const backend::row& record);

bool is_held(const backend::row& record, std::int64_t now_us);

bool is_in_force(const wish& x, std::int64_t now_us);

/// The records of members that are gone and of wishes that have ended.
std::vector<token> leftovers(const backend::listing& records);

backend::list_query holder_query(std::string_view work_id);

holder_info to_holder(std::string_view work_id, const backend::listing& got);

} // namespace leasehold::fleet

// SPDX-License-Identifier: Apache-2.0
//
// How records are shown, to people and to programs.
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/text/table.hpp"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

/// As `list` shows rows. `lead` is a first column with a name, if there is one.
struct lease_table {
  bool wide = false;
  bool headers = true;
  std::string lead_name;
  std::vector<std::string> lead;
};

/// "held", "lapsed" (expired, nobody released it), "free" or "retired".
std::string_view state_of(const backend::row& x, std::int64_t now_us);

/// The fields of docs/reference/json.md, without the state; unknown values are
/// null, never absent.
nlohmann::ordered_json to_json(const backend::row& x, std::int64_t now_us);

/// How long a lease goes on, for people; "-" after its release.
std::string left_of(const backend::row& x, std::int64_t now_us);

/// Who has it, or lost it; empty after a release.
const std::string& holder_of(const backend::row& x);

/// "held by node-b (token 412) for another 18s, or longer if it is renewed"
std::string standing(const backend::row& x, std::int64_t now_us);

/// "held", with a symbol on a terminal; `state` comes from `state_of`.
cell state_cell(std::string_view state, const canvas& on);

cell exit_cell(exit_mode mode, const canvas& on);

std::string to_table(const std::vector<backend::row>& rows, std::int64_t now_us,
                     const lease_table& style, const canvas& on);

} // namespace leasehold::app

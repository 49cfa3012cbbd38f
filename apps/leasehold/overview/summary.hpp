// SPDX-License-Identifier: Apache-2.0
//
// Summaries of an overview, shared by the status page and `top`.
#pragma once

#include "leasehold/fleet/overview.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold::app {

using unit_refs = std::vector<const fleet::unit_report*>;

/// One process: a member of some pools, or the holder of single runs.
struct holder_load {
  std::string holder_id;

  /// Its membership in each pool; empty if it runs no pool.
  std::vector<const fleet::member*> pools = {};

  /// How many leases it holds.
  std::size_t held = 0;

  bool has_pool_units = false;

  /// Its last sign of life before a crash in the last hour; else 0.
  std::int64_t seen_us = 0;

  /// Whether the process has crashed in the last hour and has not come back.
  bool has_crashed() const noexcept {
    return seen_us != 0 && pools.empty() && held == 0;
  }
};

/// Returns the members, the processes that have crashed in the last hour, and
/// all others that hold a lease. Those with the most leases come first.
std::vector<holder_load> loads_of(const fleet::overview& all);

/// Describes a holder: "shards, weight 2, at most 10; version 0.1.0, up 3h".
std::string load_text(const holder_load& x, std::int64_t now_us);

std::array<std::size_t, fleet::unit_condition_count>
count_conditions(const fleet::overview& all);

/// The pools that have a schedule, each with its text.
std::set<std::pair<std::string, std::string>>
schedules_of(const fleet::view& all);

/// Returns further details of a unit, as pairs of a name and a text. The caller
/// must escape the texts.
std::vector<std::pair<std::string_view, std::string>>
facts_of(const fleet::unit_report& x, const fleet::view& all);

/// Orders names as people do: shard-9 before shard-10.
bool is_before_by_name(std::string_view x, std::string_view y);

/// Returns the units whose ID, holder, pool or condition contains `text`,
/// ignoring case. They are sorted by condition, and then by name.
unit_refs find_units(const fleet::overview& all, std::string_view text);

/// Returns the unit with this work ID, or null if there is none.
const fleet::unit_report* find_unit(const fleet::overview& all,
                                    std::string_view work_id);

} // namespace leasehold::app

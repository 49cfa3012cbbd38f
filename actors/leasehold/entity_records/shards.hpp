// SPDX-License-Identifier: Apache-2.0
//
// The records of entities, and of the shards that place them.
#pragma once

#include "leasehold/backend/catalogue.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace leasehold::fleet {

/// The index of an entity's shard. All versions agree on it.
std::uint32_t shard_of(std::string_view id, std::uint32_t shards) noexcept;

/// The state of a shard's record: what its holder reported last.
struct shard_report {
  /// The fencing token of the grant under which the report was written.
  std::int64_t number = 0;

  /// The number of active entities.
  std::uint64_t entities = 0;

  /// Requests under this grant: in all, and within the last `period`.
  std::uint64_t requests = 0;
  std::uint64_t recent = 0;
  duration period{0};

  friend bool operator==(const shard_report&, const shard_report&) = default;
};

std::string encode(shard_report x);

/// The current report in a record; nothing if the record is not a shard. All
/// counts are 0 unless the shard is held and its holder has reported.
std::optional<shard_report> decode_shard(const backend::row& record,
                                         std::int64_t now_us);

} // namespace leasehold::fleet

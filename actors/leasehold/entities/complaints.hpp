// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities.hpp"
#include "leasehold/fleet/entity_records.hpp"
#include "leasehold/fleet/port.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace leasehold::internal {

/// Tells the operator of shards that are held, and yet fail requests: in this
/// process's log, and in a record that `check` and the metrics read.
class shard_complaints {
public:
  shard_complaints(fleet::port& io, const entity_options& options,
                   std::string holder_id);

  /// The record lasts for a minute or two after the last call.
  void raise(std::uint32_t shard, const fleet::shard_complaint& what);

  void withdraw(std::uint32_t shard);

private:
  struct raised {
    token tok;
    fleet::moment repeat_at = fleet::long_ago;
  };

  fleet::port& io_;
  std::string type_;
  std::string holder_id_;
  pool_observer_ptr observer_;
  std::map<std::uint32_t, raised> all_;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities.hpp"
#include "leasehold/entity_records/entity_records.hpp"
#include "leasehold/fleet/port.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace leasehold::internal {

/// Tells the operator of shards that are held and yet fail requests. It reports
/// them in this process's log, and in a record that `leasehold check` and the
/// metrics read.
class trouble_reporter {
public:
  trouble_reporter(fleet::port& io, const entity_options& options,
                   std::string holder_id);

  /// Reports trouble with a shard. The record lasts for a minute or two after
  /// the last call.
  void report(std::uint32_t shard, const fleet::trouble_report& what);

  void withdraw(std::uint32_t shard);

private:
  struct open_report {
    token tok;
    fleet::moment repeat_at = fleet::long_ago;
  };

  fleet::port& io_;
  std::string type_;
  std::string holder_id_;
  event_stream_ptr observer_;
  std::map<std::uint32_t, open_report> all_;
};

} // namespace leasehold::internal

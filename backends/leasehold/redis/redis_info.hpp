// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/redis/redis_group.hpp"

namespace leasehold::internal {

struct redis_replica {
  std::string host;
  std::int64_t port = 0;
  /// It is in sync, and has been heard from in the last seconds.
  bool keeps_up = false;
};

/// An answer to INFO. Hosted servers leave fields out.
struct redis_info {
  std::string text;

  /// Empty if it is missing.
  std::string_view operator[](std::string_view name) const;

  bool is_sentinel() const;

  bool is_cluster() const;

  bool is_replica() const;

  /// Before version 7, or a late 6.2, Redis did not hold back the writes of
  /// scripts where `min-replicas-to-write` is not met.
  bool lets_scripts_write() const;

  /// The names of the primaries that a Sentinel watches.
  std::vector<std::string> primaries() const;

  /// Those that are connected to a primary.
  std::vector<redis_replica> replicas() const;

  /// Changes whenever a replica comes or goes.
  std::string replica_stamp() const;

  /// How the server could lose leases; empty if it tells of no way.
  std::string risk(const redis_settings& settings) const;
};

} // namespace leasehold::internal

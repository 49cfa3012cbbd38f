// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/redis/redis_group.hpp"

namespace leasehold::internal {

struct redis_replica {
  std::string host;
  std::int64_t port = 0;
  /// Whether the replica is in sync, and the primary has heard from it in the
  /// last two seconds.
  bool keeps_up = false;
};

/// An answer to INFO. Hosted servers leave fields out.
struct redis_info {
  std::string text;

  /// The value of a field; empty if the field is missing.
  std::string_view operator[](std::string_view name) const;

  bool is_sentinel() const;

  bool is_cluster() const;

  bool is_replica() const;

  /// Whether scripts may write although `min-replicas-to-write` is not met.
  /// Redis allowed that before version 7 and the late releases of 6.2.
  bool lets_scripts_write() const;

  /// The names of the primaries that a Sentinel watches.
  std::vector<std::string> primaries() const;

  /// The replicas that are connected to this primary.
  std::vector<redis_replica> replicas() const;

  /// A text that changes whenever a replica connects or disconnects.
  std::string replica_stamp() const;

  /// Describes a setting with which the server could lose leases; empty if INFO
  /// shows none.
  std::string risk(const redis_settings& settings) const;
};

} // namespace leasehold::internal

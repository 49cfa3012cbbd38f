// SPDX-License-Identifier: Apache-2.0
//
// Decides when a lease has lapsed. README.md explains why this is safe.
#pragma once

#include "leasehold/kubernetes/lease_object.hpp"
#include "leasehold/session/seen_cache.hpp"
#include "leasehold/session/server_clock.hpp"

namespace leasehold::internal::kubernetes {

using moment = server_clock::moment;

/// A Lease as this process has read or written it.
struct seen_lease : lease_object {
  /// The uptime after which the holder no longer relies on the lease.
  std::int64_t ended_after_us = -1;

  /// The record, with an expiry that is past only if the lease has lapsed.
  backend::record record_at(moment at) const;
};

struct lease_cache : seen_cache<seen_lease> {
  /// Takes a Lease that has arrived by `at`, and works out when it lapses.
  /// `surely_us` is the earlier of this machine's wall clock and the header
  /// Date, or 0 without that header.
  seen_lease note(lease_object x, moment at, std::int64_t surely_us);
};

} // namespace leasehold::internal::kubernetes

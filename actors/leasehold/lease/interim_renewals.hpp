// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/lease/outbox.hpp"

#include <cstdint>
#include <unordered_map>

namespace leasehold::internal {

/// Renews leases while their large states wait to be read or written. RENEWAL
/// does not cover these times: it has not been given the lease yet, or has
/// already been told to stop.
class interim_renewals {
public:
  using serial = std::uint64_t;

  struct lease {
    token tok;
    duration ttl;
    /// The time for which the lease is known to be held. If this is not null,
    /// the renewals end when that time is over.
    lease_window_ptr window;
    /// Called after each renewal that has succeeded.
    outbox::on_outcome on_renewed;
  };

  /// `out` must outlive this object.
  interim_renewals(lease_impl::base* self, outbox& out);

  /// Renews after `pause`, and from then on three times in each ttl.
  void add(serial id, lease x, duration pause);

  void remove(serial id);

  void clear();

  void on_wake();

private:
  void plan(serial id, duration pause);

  void renew(serial id);

  lease_impl::base* self_;
  outbox& outbox_;
  std::unordered_map<serial, lease> leases_;
  alarms<serial> due_;
};

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <memory>

namespace leasehold::internal {

/// For how long one lease is granted, and when it is renewed. All of it within
/// bounds; see default_terms in lease_options.hpp.
struct lease_terms {
  duration ttl{0};

  /// Interval between renewals.
  duration renew{0};

  /// Taken off the window, for clocks that run at different rates.
  duration margin{0};

  /// Below what is left of the window an early warning is due.
  duration warn_below{0};

  /// How long the window is that each confirmation opens.
  duration window() const noexcept {
    return ttl - margin;
  }

  /// The window of a grant that has the time `left` in the store. A repeated
  /// request may get the grant of an earlier attempt, with less than a ttl.
  duration window_of_grant(duration left) const noexcept {
    return (left < ttl ? left : ttl) - margin;
  }
};

/// Shared by all leases that were granted on the same terms.
using lease_terms_ptr = std::shared_ptr<const lease_terms>;

} // namespace leasehold::internal

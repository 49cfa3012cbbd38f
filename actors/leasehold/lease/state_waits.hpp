// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/outbox/outbox.hpp"
#include "leasehold/renewal/renewal.hpp"

#include <map>

namespace leasehold::internal {

/// Tells RENEWAL which leases have a large state that waits for its turn.
class state_waits {
public:
  state_waits(lease_impl::base* self, const renewal_impl& renewal)
    : self_(self), renewal_(renewal) {
    // nop
  }

  /// A lease may have several waits at once, and each needs its `end`.
  void begin(caf::actor_id id, const token& tok, const lease_window_ptr& window,
             const lease_terms_ptr& terms) {
    auto pos = all_.emplace(id, keep{tok, {}, window, terms, false});
    post(self_, state_wait{id, pos->second}).send(renewal_);
  }

  void end(caf::actor_id id) {
    auto was_known = !all_.extract(id).empty();
    if (was_known && !all_.contains(id))
      post(self_, state_wait{id}).send(renewal_);
  }

  /// Tells a new RENEWAL of all waits.
  void repeat() {
    for (auto& [id, x] : all_)
      post(self_, state_wait{id, x}).send(renewal_);
  }

  void clear() {
    all_.clear();
  }

private:
  lease_impl::base* self_;
  const renewal_impl& renewal_;
  std::multimap<caf::actor_id, keep> all_;
};

} // namespace leasehold::internal

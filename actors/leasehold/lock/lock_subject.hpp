// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/lock_actor.hpp"

namespace leasehold::internal {

using lock_impl
  = lock_actor::extend_with<actor_with<caf::result<void>(reuse_lock),
                                       // From the LOCK itself: a release has
                                       // timed out.
                                       caf::result<void>(wake)>>;

/// Which lock a LOCK serves, and how.
struct lock_subject {
  std::string name;
  lock_settings settings;
  bool is_reader = false;
};

/// Fills in the defaults for a LOCK over `lease`, and checks the result.
caf::error complete(lock_subject& x, const lease_actor& lease);

/// `subject` must be complete.
lock_actor spawn_lock_for(caf::actor_system& sys, lease_actor lease,
                          lock_subject subject);

} // namespace leasehold::internal

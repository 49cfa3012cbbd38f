// SPDX-License-Identifier: Apache-2.0
//
// A SLOT is alone if its POOL or RUNNER has stopped while its work still runs.
// Its LEASE puts off an exit message until no such SLOT is left, so that the
// work keeps its lease.
#pragma once

#include "leasehold/outbox/outbox.hpp"

#include <atomic>
#include <cstddef>

namespace leasehold::internal {

struct lone_slots {
  std::atomic<std::size_t> count{0};
};

inline void add_lone_slot(const lease_actor& whom) {
  if (auto* all = shared_by<lone_slots>(whom))
    ++all->count;
}

inline void remove_lone_slot(const lease_actor& whom) {
  if (auto* all = shared_by<lone_slots>(whom);
      all != nullptr && --all->count == 0)
    post_anon(caf::actor_cast<lease_impl>(whom), wake{});
}

} // namespace leasehold::internal

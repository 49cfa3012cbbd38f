// SPDX-License-Identifier: Apache-2.0
#include "leasehold/open_lease.hpp"

namespace leasehold::internal {

spawned<backend_actor> spawn_prepared(caf::actor_system& sys,
                                      const backend::prepared_store& store) {
  if (!store.why.ok())
    return fail(store.why.code, store.why.detail, store.why.also);
  return store.sessions == 1 ? spawn_backend(sys, store.open())
                             : spawn_backends(sys, store.open, store.sessions);
}

spawned<lease_actor> spawn_prepared(caf::actor_system& sys,
                                    const backend::prepared_store& store,
                                    const lease_options& options) {
  auto sessions = spawn_prepared(sys, store);
  if (!sessions)
    return sessions.error();
  auto lease = spawn_lease(sys, *sessions, options);
  if (lease)
    (*lease)->attach_functor([owned = *sessions] {
      caf::anon_send_exit(owned, caf::exit_reason::user_shutdown);
    });
  return lease;
}

} // namespace leasehold::internal

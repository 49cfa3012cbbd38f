// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/lease_options.hpp"
#include "leasehold/messages.hpp"

namespace leasehold {

/// Spawns a LEASE and its RENEWAL over `store`; calls nothing yet. Fails with
/// config_invalid and a code of its own (nil_backend, ttl_invalid,
/// holder_invalid). Any number of actors may share one LEASE.
spawned<lease_actor> spawn_lease(caf::actor_system& sys, backend_actor store,
                                 lease_options options);

/// The store of a LEASE from spawn_lease or open_lease, for spawn_fleet and
/// spawn_vacuum. Null for any other.
backend_actor store_of(const lease_actor& lease);

namespace internal {

using release_waiter = actor_with<caf::result<confirmation>(await_releases)>;

/// Null for a user's own implementation of the interface.
release_waiter releases_of(const lease_actor& whom);

/// Calls `then` on a turn of `self`, when `lease` has answered or ended.
template <class Self, class F>
void after_releases(Self* self, const lease_actor& lease, await_releases which,
                    F then) {
  auto waiter = releases_of(lease);
  if (!waiter)
    return then();
  post(self, std::move(which))
    .request(waiter, caf::infinite)
    .then([then](const confirmation&) { then(); },
          [then](const caf::error&) { then(); });
}

/// Asks `lease` for a grant, or with `is_reader` for that of a reader. Only a
/// LEASE from spawn_lease has readers. The request has no timeout: a LEASE
/// answers each call, even when it ends, and a call may wait for days.
template <class Self, class OnGrant, class OnError>
void ask_for_grant(Self* self, const lease_actor& lease, acquire_request call,
                   bool is_reader, OnGrant on_grant, OnError on_error) {
  using reader_source = actor_with<caf::result<grant>(reader_request)>;
  if (is_reader)
    post(self, reader_request{std::move(call)})
      .request(caf::actor_cast<reader_source>(lease), caf::infinite)
      .then(on_grant, on_error);
  else
    post(self, std::move(call))
      .request(lease, caf::infinite)
      .then(on_grant, on_error);
}

/// Makes a LEASE act as if the store had just refused `tok`. For virtual time
/// only: no actor may run meanwhile.
void note_fenced(const lease_actor& whom, const token& tok);

} // namespace internal

} // namespace leasehold

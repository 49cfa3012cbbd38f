// SPDX-License-Identifier: Apache-2.0
//
// Functions that open a store and spawn a LEASE on it in one call. They block
// while they ask the store, so do not call them in an event-based actor.
//
// They are inline, so that only programs that use them have to link a store:
// leasehold::sql, or a single one such as leasehold::sqlite.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/backend_actor.hpp"
#include "leasehold/lease_actor.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace leasehold {

namespace internal {

spawned<backend_actor> spawn_prepared(caf::actor_system& sys,
                                      const prepared_store& store);

spawned<lease_actor> spawn_prepared(caf::actor_system& sys,
                                    const prepared_store& store,
                                    const lease_options& options);

/// The arguments of open_lease.
struct lease_plan {
  std::string url;
  lease_options options;
  std::optional<backend::schema_policy> schema;
};

/// Applies the options of a lease_config, and checks the result.
caf::error configure(const caf::actor_system& sys, lease_plan& plan);

/// The arguments for a program that may pass no URL. A missing store or holder
/// ID comes from the configuration or from defaults.
caf::expected<lease_plan> default_plan(const caf::actor_system& sys,
                                       lease_options options,
                                       const std::string& url = {});

inline prepared_store prepare_planned(const lease_plan& plan) {
  auto limits = options_for(plan.url, plan.options.store_timeout,
                            plan.options.max_state_bytes);
  return prepare_store(plan.url, limits, plan.schema);
}

inline spawned<lease_actor> open_planned(caf::actor_system& sys,
                                         const lease_plan& plan) {
  return spawn_prepared(sys, prepare_planned(plan), plan.options);
}

} // namespace internal

/// Checks the store and spawns a BACKEND on it. For a database server, it
/// spawns a ROUTER in front of several BACKENDs. Without a `schema` policy it
/// creates a missing SQLite table, but only checks that of a server. Errors:
/// config_invalid, and what the check failed with.
inline spawned<backend_actor>
open_backend(caf::actor_system& sys, const backend::store_source& source,
             std::optional<backend::schema_policy> schema = {}) {
  return internal::spawn_prepared(sys, internal::prepare_store(source, schema));
}

/// Calls open_backend and then spawn_lease, and returns the error of either.
/// The store's actors end with the LEASE, which ends by itself once nothing
/// refers to it.
inline spawned<lease_actor>
open_lease(caf::actor_system& sys, const backend::store_source& source,
           const lease_options& options,
           std::optional<backend::schema_policy> schema = {}) {
  // Check the options first, so that a mistake in them creates no SQLite file.
  if (auto why = check(options))
    return why;
  return internal::spawn_prepared(sys, internal::prepare_store(source, schema),
                                  options);
}

/// Opens a LEASE on the store at `url`; see backend::store_source. The options
/// of a lease_config override the arguments.
inline spawned<lease_actor>
open_lease(caf::actor_system& sys, std::string_view url,
           const lease_options& options,
           std::optional<backend::schema_policy> schema = {}) {
  internal::lease_plan plan{std::string{url}, options, schema};
  if (auto why = internal::configure(sys, plan))
    return why;
  return internal::open_planned(sys, plan);
}

/// Opens a LEASE on the store that `--leasehold.store` names, or else the
/// variable LEASEHOLD_STORE. The default holder ID is HOST:PID:RANDOM.
inline spawned<lease_actor> open_lease(caf::actor_system& sys,
                                       const lease_options& options = {}) {
  auto plan = internal::default_plan(sys, options);
  if (!plan)
    return plan.error();
  return internal::open_planned(sys, *plan);
}

} // namespace leasehold

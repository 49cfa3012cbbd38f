// SPDX-License-Identifier: Apache-2.0
#include "leasehold/open_lease.hpp"

#include "leasehold/settings/overrides.hpp"
#include "leasehold/settings/schema_names.hpp"
#include "leasehold/support/default_holder.hpp"
#include "leasehold/support/text.hpp"

namespace leasehold::internal {

caf::error configure(const caf::actor_system& sys, lease_plan& plan) {
  auto& x = plan.options;
  std::string schema;
  std::string listen;
  if (auto why = apply_overrides(sys, {{"store", &plan.url},
                                       {"schema", &schema},
                                       {"listen", &listen},
                                       {"store-timeout", &x.store_timeout},
                                       {"holder", &x.holder_id},
                                       {"contact", &x.contact},
                                       {"ttl", &x.ttl},
                                       {"renew", &x.renew},
                                       {"margin", &x.margin}}))
    return why;
  if (!listen.empty() && !x.peers)
    return fail(ec::config_invalid,
                "leasehold.listen = " + printable(listen)
                  + " has no effect, because this program gives its lease no "
                    "peers; leave it out, or call open_peers");
  if (!schema.empty())
    plan.schema = schema_named(schema);
  return leasehold::check(x);
}

caf::expected<lease_plan> default_plan(const caf::actor_system& sys,
                                       lease_options options,
                                       const std::string& url) {
  if (options.holder_id.empty())
    options.holder_id = default_holder();
  lease_plan plan{url.empty() ? environment_value("LEASEHOLD_STORE") : url,
                  std::move(options),
                  {}};
  if (auto why = configure(sys, plan))
    return why;
  if (plan.url.empty() && !environment_value("LEASEHOLD_SOCKET").empty())
    return fail(ec::config_invalid,
                "no store is given, since a command under a lease does not "
                "inherit LEASEHOLD_STORE; use --leasehold.store=URL");
  if (plan.url.empty())
    return fail(ec::config_invalid,
                "no store is given; use --leasehold.store=URL or set "
                "LEASEHOLD_STORE, for example to sqlite:leases.db");
  return plan;
}

spawned<backend_actor> spawn_prepared(caf::actor_system& sys,
                                      const prepared_store& store) {
  if (!store.why.ok())
    return internal::to_error(internal::to_failure(store.why));
  return store.sessions == 1 ? spawn_backend(sys, store.open())
                             : spawn_backends(sys, store.open, store.sessions);
}

spawned<lease_actor> spawn_prepared(caf::actor_system& sys,
                                    const prepared_store& store,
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

// SPDX-License-Identifier: Apache-2.0
//
// The checks of `schema check` that find what would go wrong in the next
// failover.
#include "leasehold/redis/redis_search.hpp"
#include "leasehold/redis/redis_store.hpp"

namespace leasehold::internal {

namespace {

/// Checks that enough replicas confirm a write, by deleting a lease that does
/// not exist. The store answers `fenced`, but only after the replicas have
/// confirmed the call, so that answer counts as success.
backend::failure check_confirmation(backend::store& session) {
  auto op = operation::forget(token_access::make("-", "-", 1, 0));
  auto got = session.execute({&op, 1}).front();
  return got.code == ec::fenced ? backend::failure{}
                                : result_of<backend::failure>(got);
}

/// Checks a server that may become the primary. Returns a description of its
/// problem, or an empty string. Each server needs its own check, because Redis
/// replicates neither settings nor users.
std::string risk_at(const redis_group_ptr& group,
                    const redis_endpoint& endpoint) try {
  redis_peer peer{
    group,
    addresses_of(endpoint).front(),
    std::min<duration>(group->settings.timeout, std::chrono::seconds{1}),
    {}};
  peer.greet_server();
  return peer.info.risk(group->settings);

} catch (const redis_connect_error& e) {

  // Without Sentinels or a cluster, a replica that we cannot reach is not
  // reported: hosted services do not let clients connect to their replicas.
  return group->has_discovery_nodes()
             || e.cause >= redis_connect_error::kind::setup
           ? std::string{"does not work: "} + e.what()
           : "";
}

} // namespace

backend::failure
inspect_redis(const redis_group_ptr& group,
              const std::function<backend::store_ptr()>& open) try {
  if (group->settings.replicas > 0)
    if (auto why = check_confirmation(*open()); !why.ok())
      return why;
  auto primary = find_primary(group, {}, {});
  group->note_session(primary.info.is_cluster());
  auto replicas = primary.info.replicas();
  // On a cluster all nodes are checked, because our slot can move to any of
  // them.
  auto others = primary.info.is_cluster() ? primary.ask_for_discovery_nodes()
                                          : std::vector<redis_endpoint>{};
  for (auto& x : replicas)
    if (auto endpoint = primary.address.named.neighbour(x.host, x.port);
        endpoint && !is_one_of(*endpoint, others))
      others.push_back(*endpoint);
  std::vector<std::string> warnings;
  for (auto& endpoint : others)
    if (auto risk = risk_at(group, endpoint); !risk.empty())
      warnings.push_back("the server " + endpoint.text()
                         + ", which may take over, " + risk);
  if (!replicas.empty() && replicas.size() == group->settings.replicas)
    warnings.push_back("replicas=" + std::to_string(replicas.size())
                       + " needs every server, so all work stops while one is "
                         "down; run one replica more than that number");
  return {ec::none, ec::none, join(warnings, "\n")};

} catch (const redis_connect_error& e) {

  return {e.is_permanent(false) ? ec::store_failed : ec::unavailable, e.also,
          std::string{"Redis: "} + e.what()};
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// What would go wrong in the next failover.
#include "leasehold/redis/redis_search.hpp"
#include "leasehold/redis/redis_store.hpp"

namespace leasehold::internal {

namespace {

/// Gives back a lease that nobody has: even that answer waits for the replicas.
failure check_confirmation(backend::store& session) {
  auto op = operation::forget(token_access::make("-", "-", 1, 0));
  auto got = session.execute({&op, 1}).front();
  return got.code == ec::fenced ? failure{}
                                : failure{got.code, got.also, got.detail};
}

/// Neither settings nor users are replicated.
std::string risk_at(const redis_group_ptr& group,
                    const redis_place& place) try {
  redis_peer peer{
    group,
    addresses_of(place).front(),
    std::min<duration>(group->settings.timeout, std::chrono::seconds{1}),
    {}};
  peer.greet_server();
  return peer.info.risk(group->settings);

} catch (const redis_obstacle& e) {

  // The replicas behind a provider's endpoint are not for clients.
  return group->has_guides() || e.cause >= redis_obstacle::kind::setup
           ? std::string{"does not work: "} + e.what()
           : "";
}

std::string risk_of_count(const redis_group& group, std::size_t replicas) {
  auto wanted = group.settings.replicas;
  if (wanted == 0 && replicas > 0 && group.has_guides())
    return "a failover can lose confirmed checkpoints and grant a held lease "
           "again; run two replicas, and add replicas=1 to the URL";
  if (wanted > 0 && replicas == wanted)
    return "replicas=" + std::to_string(wanted)
           + " needs every server, so all work stops while one is down; run "
             "one replica more than that number";
  return {};
}

} // namespace

failure inspect_redis(const redis_group_ptr& group,
                      const std::function<backend::store_ptr()>& open) try {
  if (group->settings.replicas > 0)
    if (auto why = check_confirmation(*open()); !why.ok())
      return why;
  auto primary = find_primary(group, {}, {});
  group->note_session(primary.info.is_cluster());
  auto replicas = primary.info.replicas();
  // A slot can move to any node.
  auto others = primary.info.is_cluster() ? primary.ask_for_guides()
                                          : std::vector<redis_place>{};
  for (auto& x : replicas)
    if (auto place = primary.address.named.neighbour(x.host, x.port);
        place && !is_one_of(*place, others))
      others.push_back(*place);
  std::vector<std::string> warnings;
  for (auto& place : others)
    if (auto risk = risk_at(group, place); !risk.empty())
      warnings.push_back("the server " + place.text()
                         + ", which may take over, " + risk);
  if (auto risk = risk_of_count(*group, replicas.size()); !risk.empty())
    warnings.push_back(risk);
  return {ec::none, ec::none, join(warnings, "\n")};

} catch (const redis_obstacle& e) {

  return {e.lasts(false) ? ec::store_failed : ec::unavailable, e.also,
          std::string{"Redis: "} + e.what()};
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// What `leasehold schema check` finds out about a cluster.
#include "leasehold/kubernetes/api_session.hpp"
#include "leasehold/kubernetes/store.hpp"

namespace leasehold::internal::kubernetes {

backend::failure check_rights(const std::shared_ptr<cluster>& on) {
  auto table = on->options.table.plain();
  auto name = name_of(table, probe_id);
  lease_object probe{.work_id = probe_id};
  auto creation = to_json(table, probe);
  probe.uid = "probe";
  probe.version = 1;
  probe.foreign = "{}";
  const std::string dry_run = "&dryRun=All";
  const std::array<api_request, verb_names.size()> requests{
    {{verb::get, name},
     {verb::list,
      {},
      "&limit=1&labelSelector=" + percent_encode(selector_of(table, probe_id))},
     {verb::create, {}, dry_run, creation},
     {verb::update, name, dry_run, to_json(table, probe)},
     {verb::erase, name, dry_run, deletion_of(probe)}}};
  api_session api{on};
  std::vector<std::string> missing;
  std::string example;
  backend::failure other;
  for (const auto& x : requests) {
    const auto* right = verb_names.at(static_cast<std::size_t>(x.kind));
    api.add(x, [&, right](const api_result& got) {
      if (!got.lacks_right) {
        other = got.why;
        return;
      }
      missing.emplace_back(right);
      example = got.why.detail.substr(0, got.why.detail.rfind(';'));
    });
    api.run(on->timeout);
    if (!other.ok())
      return other;
  }
  if (missing.empty())
    return {};
  return {ec::store_failed, ec::config_invalid,
          "this account lacks the rights " + join(missing)
            + " on leases; add them to its Role, and check its RoleBinding. "
              "For one of them, "
            + example};
}

backend::failure inspect(const std::shared_ptr<cluster>& on) {
  auto got = make_store(on)->list({.work_id = probe_id});
  if (got.code != ec::none || on->clock.has_date())
    return result_of<backend::failure>(got);
  return {
    ec::none, ec::none,
    "its answers have no header Date, so each machine uses its own clock, "
    "and only a process that waits takes over from a holder that has "
    "crashed"};
}

} // namespace leasehold::internal::kubernetes

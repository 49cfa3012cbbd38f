// SPDX-License-Identifier: Apache-2.0
//
// The checks of `schema check` that are too costly to run at each start of a
// process.
#include "leasehold/etcd/store.hpp"

namespace leasehold::internal::etcd {

namespace {

bool was_ever_compacted(table_session& session) try {
  session.get(std::vector{session.shared.keys.freed()}, 1);
  return false;

} catch (const call_failed&) {

  return true;
}

/// Writes a key that no other cluster has, and returns its name. The key
/// expires after an hour.
std::string write_probe_key(table_session& session) {
  auto timer = session.start_timer(std::chrono::hours{1});
  auto key = session.shared.keys.timer(timer);
  session.write(transaction{}.put(key, "", timer));
  return key;
}

bool has_probe_key(const table& whole, const host& one,
                   const std::string& probe_key) {
  auto part = std::make_shared<table>();
  static_cast<cluster_settings&>(*part) = whole;
  part->hosts = {one};
  table_session session{part};
  session.begin_call();
  return session.get({&probe_key, 1}).front().revision != 0;
}

} // namespace

backend::failure inspect(const std::shared_ptr<table>& on) try {
  std::vector<std::string> warnings;
  table_session session{on};
  session.begin_call();
  auto probe_key = write_probe_key(session);
  if (auto space = read_space(on, -1); !space.warning.empty())
    warnings.push_back(space.warning);
  else if (!was_ever_compacted(session))
    warnings.emplace_back(
      "etcd has not been compacted yet; unless it runs with "
      "--auto-compaction-retention=5m or similar, it will "
      "fill up");
  // Each host must have the probe key. Comparing cluster IDs is not enough:
  // separate servers that were started with the defaults have the same ID.
  for (auto& each : on->hosts) {
    try {
      if (!has_probe_key(*on, each, probe_key))
        return {ec::store_failed, ec::config_invalid,
                "etcd: " + each.authority()
                  + " is not in one cluster with the other hosts, so two could "
                    "grant the same lease; name only the members that `etcdctl "
                    "member list` shows"};
    } catch (const call_failed& error) {
      warnings.push_back(
        "the member " + each.authority() + " does not work: "
        + replace_all(error.what(), each.authority() + ": ", ""));
    }
  }
  return {ec::none, ec::none, join(warnings, "\n")};

} catch (const std::exception& error) {

  return failure_of(error);
}

} // namespace leasehold::internal::etcd

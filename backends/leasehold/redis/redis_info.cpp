// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_info.hpp"

#include "leasehold/support/text.hpp"

namespace leasehold::internal {

namespace {

bool has_mode(const redis_info& info, std::string_view mode) {
  return info["redis_mode"] == mode || info["server_mode"] == mode;
}

} // namespace

std::string_view redis_info::operator[](std::string_view name) const {
  auto line_start = "\n" + std::string{name} + ":";
  auto pos = text.find(line_start);
  if (pos == std::string::npos)
    return {};
  auto rest = std::string_view{text}.substr(pos + line_start.size());
  return rest.substr(0, rest.find_first_of("\r\n"));
}

bool redis_info::is_sentinel() const {
  return has_mode(*this, "sentinel");
}

bool redis_info::is_cluster() const {
  return (*this)["cluster_enabled"] == "1" || has_mode(*this, "cluster");
}

bool redis_info::is_replica() const {
  return (*this)["role"] == "slave";
}

bool redis_info::lets_scripts_write() const {
  auto version = (*this)["redis_version"];
  // This field is there only if `min-replicas-to-write` is set.
  return !(*this)["min_slaves_good_slaves"].empty()
         && (version.starts_with("5.") || version.starts_with("6."));
}

std::vector<std::string> redis_info::primaries() const {
  constexpr std::string_view start = "name=";
  std::vector<std::string> result;
  for (;;) {
    auto line = (*this)["master" + std::to_string(result.size())];
    if (!line.starts_with(start))
      return result;
    line.remove_prefix(start.size());
    result.emplace_back(line.substr(0, line.find(",status=")));
  }
}

std::vector<redis_replica> redis_info::replicas() const {
  std::vector<redis_replica> result;
  for (;;) {
    auto fields = split((*this)["slave" + std::to_string(result.size())], ',');
    auto value_of = [&](const std::string& name) {
      for (auto& x : fields)
        if (x.starts_with(name + '='))
          return x.substr(name.size() + 1);
      return std::string{};
    };
    if (value_of("state").empty())
      return result;
    result.push_back({value_of("ip"),
                      parse_number<std::int64_t>(value_of("port")).value_or(0),
                      value_of("state") == "online"
                        && parse_number<int>(value_of("lag")) <= 2});
  }
}

std::string redis_info::replica_stamp() const {
  std::string result;
  for (const auto* name : {"connected_slaves", "sync_full", "sync_partial_ok"})
    result.append((*this)[name]).append(" ");
  return result;
}

std::string redis_info::risk(const redis_settings& settings) const {
  auto policy = (*this)["maxmemory_policy"];
  // Without a memory limit, the server evicts nothing.
  if ((*this)["maxmemory"] != "0"
      && (policy.starts_with("allkeys")
          || (settings.volatile_keys && policy.starts_with("volatile"))))
    return "evicts keys, including leases, when its memory is full; run "
           "`config set maxmemory-policy noeviction` on it and on each "
           "replica, and "
           "`config rewrite`; a hosted server has that among its provider's "
           "settings";
  if (settings.durable && (*this)["aof_enabled"] == "0")
    return "loses all leases when it restarts; run `config set "
           "appendonly yes` on it and on each replica, and `config rewrite`, "
           "or accept that with "
           "?durability=none in the URL; for a hosted server with replicas "
           "instead of that setting, write ?durability=none&replicas=1";
  return {};
}

} // namespace leasehold::internal

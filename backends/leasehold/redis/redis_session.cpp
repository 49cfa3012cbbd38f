// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_session.hpp"

#include "leasehold/redis/redis_search.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

// The start of every script; see `redis_script`. An empty SETRANGE changes
// nothing, but fails on a server that refuses writes.
constexpr std::string_view head = R"(
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local function text(x) return string.format('%.0f', x) end
local at = text(now)
if ARGV[1] ~= '0' and now > tonumber(ARGV[1]) then return {at, 'late'} end
local function refusal(key)
  local got = redis.pcall('SETRANGE', key, 0, '')
  local err = type(got) == 'table' and got.err or ''
  local why = string.match(err, 'READONLY.*') or string.match(err, 'NOREPLICAS.*')
  return why and redis.error_reply(why), string.match(err, 'OOM.*')
end
)";

// Removes the last of KEYS, an extra key that the session passes, and names it
// `spare`. That key never exists outside a script. Passing a missing key makes
// a cluster refuse the script while the slot is being migrated, when some of
// our keys may already be on another node.
constexpr std::string_view take_spare = R"(
local spare, KEYS = KEYS[#KEYS], {unpack(KEYS, 1, #KEYS - 1)}
)";

// Ends a script with a dummy write, so that WAIT also covers a script that
// wrote nothing, such as a repeated call: WAIT waits only until the replicas
// have the connection's last write. The first DEL makes a server that is out of
// memory accept the SET.
constexpr std::string_view write_after_body = R"(
local out = body()
if not out.err then
  redis.call('DEL', spare)
  redis.call('SET', spare, '')
  redis.call('DEL', spare)
end
return out
)";

redis_session::loaded_script load(redis_peer& peer, const redis_script& script,
                                  const redis_settings& settings) {
  using kind = redis_script::kind;
  auto is_cluster = peer.info.is_cluster();
  redis_session::loaded_script result;
  result.needs_replicas
    = settings.replicas > 0 && script.use != kind::unconfirmed;
  result.text = head;
  if (script.use != kind::roaming && (is_cluster || result.needs_replicas)) {
    result.more_keys.add(is_cluster ? settings.slot_key : settings.spare_key);
    result.text += take_spare;
  }
  if (script.use != kind::roaming && result.needs_replicas)
    result.text += "local function body() " + script.text + " end"
                   + std::string{write_after_body};
  else
    result.text += script.text;
  result.digest = peer.require({"SCRIPT", "LOAD", result.text}).view().text();
  return result;
}

[[noreturn]] void refuse_server(const std::string& why) {
  throw redis_connect_error{redis_connect_error::kind::unfit,
                            "the server " + why, ec::config_invalid};
}

void check_fitness(redis_peer& peer, const redis_settings& settings) {
  // While a server loads its data, INFO does not show its append-only file, so
  // the checks below would be wrong.
  if (peer.info["loading"] == "1")
    throw redis_connect_error{redis_connect_error::kind::outage,
                              "LOADING the server is loading its data"};
  if (auto risk = peer.info.risk(settings); !risk.empty())
    refuse_server(risk);
  // If our user may not run WAIT, we must find out before anything is written.
  if (settings.replicas > 0 && !peer.info.is_replica())
    peer.require({"WAIT", "0", "1"});
}

bool has_taken_over(const redis_group_ptr& group, const redis_endpoint& replica,
                    const redis_peer& primary, duration wait_limit,
                    const std::stop_token& stop) {
  try {
    redis_peer asked{group, addresses_of(replica).front(), wait_limit, stop};
    asked.greet_server();
    // Only the primary that owns the slot answers this without a redirection.
    asked.require({"EXISTS", group->settings.slot_key});
    asked.read_identity();
    return asked.info["master_replid2"] == primary.info["master_replid"]
           && asked.identity == primary.identity;
  } catch (const redis_connect_error&) {
    return false;
  }
}

/// Throws if a replica of `primary` has taken over. In a cluster, a promoted
/// replica disconnects from its primary before it tells other nodes. Until it
/// does, another replica would confirm writes that are then lost.
void check_succession(const redis_group_ptr& group, redis_peer& primary,
                      const std::stop_token& stop) {
  using namespace std::chrono_literals;
  auto listed = primary.ask_for_replicas();
  if (listed.size() <= primary.info.replicas().size())
    return;
  auto wait_limit = std::min<duration>(group->settings.timeout / 4, 1s);
  for (auto& replica : listed)
    if (has_taken_over(group, replica, primary, wait_limit, stop))
      throw redis_connect_error{redis_connect_error::kind::outage,
                                "a failover is under way"};
}

} // namespace

redis_session::redis_session(const redis_group_ptr& group,
                             const std::vector<redis_script>& wanted,
                             const std::optional<redis_endpoint>& only,
                             const std::stop_token& stop)
  : peer(find_primary(group, only, stop)),
    asks_first(peer.info.lets_scripts_write()), replicas(peer.info) {
  auto& settings = group->settings;
  // `is_unwanted`, set below, ends the session when the group names another
  // primary. On a cluster, only a primary that is named from now on counts, so
  // `outdated` records how often the group's primary has changed so far. The
  // reason is that this node has just confirmed its role, and others may know
  // it under another address. With Sentinels, an earlier answer counts too.
  auto outdated = settings.sentinel.empty() ? group->believed().changes : 0;
  peer.wait_limit = settings.timeout;
  if (settings.database != 0)
    peer.require({"SELECT", std::to_string(settings.database)});
  check_fitness(peer, settings);
  if (!only && settings.replicas > 0 && peer.info.is_cluster())
    check_succession(group, peer, stop);
  for (auto& script : wanted)
    scripts.push_back(load(peer, script, settings));
  if (!group->note_session(peer.info.is_cluster()))
    refuse_server("has changed between a cluster and a single server, whose "
                  "keys differ; stop all users of the table, then start them");
  peer.wire.is_unwanted = nullptr;
  if (!only && group->has_discovery_nodes())
    peer.wire.is_unwanted = [group, outdated, here = peer.address] {
      auto now = group->believed();
      return now.changes != outdated && now.primary && !here.is(now.primary);
    };
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_errors.hpp"

#include "leasehold/session/table_transfer.hpp"

namespace leasehold::internal {

namespace {

bool is_transient_reply(const redis_answer& got) {
  // A killed script is safe to retry, because Redis kills only scripts that
  // have written nothing.
  return is_moving(got) || got.message.contains("Script killed by user")
         || is_one_of(got.code, {"LOADING", "BUSY", "MASTERDOWN", "NOREPLICAS",
                                 "MISCONF", "OOM", "READONLY", "UNKILLABLE",
                                 "MOVED", "CLUSTERDOWN"});
}

std::string with_advice(const redis_answer& got) {
  auto& text = got.message;
  if (got.code == "READONLY")
    return text + " It may be behind: name its primary in the URL";
  if (got.code == "OOM")
    return "the server has no memory left for new leases and larger "
           "checkpoints; raise its maxmemory with `config set maxmemory`, or "
           "delete other keys ("
           + text + ")";
  if (is_moving(got))
    return "the slot of the keys is being moved to another node; if that has "
           "stalled, run `redis-cli --cluster fix` ("
           + text + ")";
  if (got.code == "CLUSTERDOWN")
    return text + "; if no failover ends that, run `redis-cli --cluster check`";
  if (got.code == "CROSSSLOT" || text.starts_with("ERR CROSSSLOT"))
    return text
           + "; the server is a cluster behind a proxy: add hash-tag=on to "
             "the URL, or with layout=locks a prefix such as {locks}:";
  if (text.starts_with("ERR SELECT is not allowed")
      || text.starts_with("ERR DB index"))
    return text + "; remove the database number from the URL";
  if (is_refused_login(got))
    return text
           + "; check the user and password; in a URL, a password "
             "without a user goes after a colon, as in "
             "redis://:PASSWORD@HOST";
  if (got.code == "NOPERM")
    return text
           + "; grant the user its keys and channels, +@read, +@write, "
             "+eval, +evalsha, +script, +info, +time, +select, "
             "+publish and +subscribe; with replicas=N also +wait; on a "
             "cluster, where keys begin with {TABLE}:, also +asking and "
             "+cluster|slots";
  return text;
}

} // namespace

redis_connect_error redis_connect_error::of(const redis_answer& got) {
  if (got.is_by_certificate)
    return mistake(got.message + "; check ssl-cert and ssl-key in the URL");
  if (got.is_lost())
    return {got.message == too_late ? kind::silence : kind::outage,
            got.message};
  // A refused login is permanent here, because `login_source` has already
  // waited for a new password.
  if (is_refused_login(got))
    return {kind::unfit, with_advice(got)};
  redis_connect_error result{
    is_transient_reply(got) ? kind::outage : kind::setup, with_advice(got)};
  result.is_cluster_down = got.code == "CLUSTERDOWN";
  return result;
}

backend::failure explain(const redis_answer& got, bool is_write) {
  if (got.is_lost())
    return {got.sent && is_write ? ec::unknown_outcome : ec::unavailable,
            ec::none, "Redis: " + got.message};
  if (got.no_session)
    return {ec::store_failed, *got.no_session, "Redis: " + got.message};
  return {is_transient_reply(got) ? ec::unavailable : ec::store_failed,
          got.code == "WRONGTYPE" ? ec::not_a_store : ec::none,
          "Redis: " + with_advice(got)};
}

backend::failure explain_error(std::string_view error) {
  if (error == "SEALED")
    return {ec::store_failed, ec::none, sealed_text};
  return explain(redis_refusal(error), false);
}

bool is_moving(const redis_answer& got) {
  return is_one_of(got.code, {"ASK", "TRYAGAIN"});
}

bool is_denial(const redis_answer& got) {
  return got.code == "NOPERM"
         || got.message.contains("user executing the script")
         || got.message.contains("ACL failure in script");
}

bool is_refused_login(const redis_answer& got) {
  // Redis 5 has no code WRONGPASS, and answers with this text.
  return is_one_of(got.code, {"NOAUTH", "WRONGPASS"})
         || got.message.starts_with("ERR invalid password");
}

} // namespace leasehold::internal

// SPDX-License-Identifier: Apache-2.0
//
// Reads redis:// and rediss:// URLs.
#include "leasehold/identifier.hpp"
#include "leasehold/redis/redis_errors.hpp"
#include "leasehold/redis/redis_store.hpp"
#include "leasehold/session/first_session.hpp"
#include "leasehold/session/password.hpp"
#include "leasehold/url/socket_advice.hpp"
#include "leasehold/url/url_reader.hpp"

#include <utility>

namespace leasehold::internal {

namespace {

/// Takes the login for Sentinels from the URL. Call this before other
/// parameters are read: an unescaped & in the password turns the rest of it
/// into parameters, which an error about those would reveal.
std::shared_ptr<login_source> take_sentinel_login(url_reader& in) {
  if (in.has("sentinel-password")
      && in.query.back().first != "sentinel-password")
    in.refuse("has parameters after sentinel-password; put it last, and write "
              "%26 for an & in it");
  credentials own{in.take("sentinel-user", ""),
                  in.take("sentinel-password", "")};
  auto file = in.take("sentinel-password-file", "");
  if (own == credentials{} && file.empty())
    return nullptr;
  if (own.password.empty() == file.empty())
    in.refuse("needs either sentinel-password or sentinel-password-file");
  if (!own.user.empty())
    in.show("sentinel-user", own.user);
  if (file.empty())
    return std::make_shared<login_source>(own, nullptr);
  in.show("sentinel-password-file", file);
  return std::make_shared<login_source>(
    own, [get = password_reader("sentinel-password-file", file)] {
      return credentials{.password = get()};
    });
}

std::string take_sentinel(url_reader& in) {
  auto name = in.take("sentinel", "");
  if (name.empty())
    in.refuse("needs the name that the Sentinels have for the primary, as in "
              "?sentinel=mymaster");
  in.show("sentinel", name);
  return name;
}

void take_replicas(url_reader& in, redis_settings& out) {
  if (!in.has("replicas"))
    return;
  auto value = in.take("replicas", "");
  auto count = parse_number<std::uint8_t>(value);
  if (!count)
    in.refuse("has replicas=" + printable(value)
              + "; use the number of replicas that must confirm a write, as in "
                "replicas=1");
  in.show("replicas", value);
  out.replicas = *count;
  out.has_replica_choice = true;
}

std::vector<redis_endpoint> take_seeds(url_reader& in,
                                       std::uint16_t usual_port) {
  if (auto socket = in.take("socket", ""); !socket.empty()) {
    if (!in.hosts.empty())
      in.refuse("names a host and a socket; use one of them");
    in.show("socket", socket);
    return {{socket}};
  }
  if (in.hosts.contains('%'))
    in.refuse("has a % in its host" + socket_advice(in.scheme));
  std::vector<redis_endpoint> result;
  for (auto& each : split(in.hosts, ',')) {
    if (each.empty() && !in.hosts.empty())
      in.refuse("has an empty host; remove the extra comma");
    auto endpoint = split_address(each);
    auto host = endpoint.bare_host();
    result.push_back({host.empty() ? "127.0.0.1" : host,
                      endpoint.port_number().value_or(usual_port)});
  }
  return result;
}

std::string database_of(const url_reader& in) {
  auto result = in.database("redis://host:6379/0");
  if (result.size() > 5 || (!result.empty() && !is_digits(result)))
    in.refuse("has a path that is not a database number, as in "
              "redis://host:6379/0; to name the keys write ?table=NAME"
              + socket_advice(in.scheme));
  return result;
}

std::string display_of(const url_reader& in, const std::string& database) {
  // A user without a password is hidden, because it is usually a password whose
  // colon was forgotten.
  auto hides_user
    = !in.password && !is_one_of(in.user.value_or(""), {"", "default"});
  return in.display(in.scheme + "://" + (hides_user ? "***@" : in.shown_user())
                    + in.hosts + "/" + database);
}

/// Whether all keys that begin with `prefix` are in one slot of a cluster.
bool has_hash_tag(std::string_view prefix) {
  auto open = prefix.find('{');
  auto close = prefix.find('}', open);
  return close != std::string_view::npos && close > open + 1;
}

void describe_keys(const redis_options& options,
                   const std::optional<lock_layout>& locks,
                   redis_settings& out) {
  out.volatile_keys = locks.has_value();
  if (locks) {
    out.spare_key = locks->prefix + std::string{reserved_prefix} + "spare";
    out.slot_key = has_hash_tag(locks->prefix) ? out.spare_key : "";
  } else {
    out.spare_key = redis_keys{options.table, options.hash_tag}.spare;
    out.slot_key = redis_keys{options.table, true}.spare;
    out.identity_key = redis_keys{options.table, options.hash_tag}.identity;
    out.slot_identity_key = redis_keys{options.table, true}.identity;
  }
}

source_parts redis_leases(const redis_options& options) {
  return checked_by(
    check_by_listing({.limit = 1}),
    {.display = options.display,
     .table = options.table.plain(),
     .open = [options] { return make_redis_store(options); },
     .open_transfer = [options] { return make_redis_transfer(options); }});
}

source_parts configure_redis(const std::string& text,
                             const backend::store_options& given) {
  url_reader in{text, given};
  redis_options options;
  redis_settings settings;
  settings.sentinel_login = take_sentinel_login(in);
  auto locks = in.take_lock_prefix();
  // Redis has no tables, but all keys start with the table name.
  in.take_table(dialect::mysql, options);
  if (settings.sentinel_login || in.has("sentinel"))
    settings.sentinel = take_sentinel(in);
  options.hash_tag = in.take_switch("hash-tag", "auto", "on");
  if (locks && options.hash_tag)
    in.refuse("has hash-tag=on with layout=locks; put the tag into the prefix, "
              "as in prefix={locks}:");
  describe_keys(options, locks, settings);
  settings.durable = !in.take_switch("durability", "aof", "none");
  take_replicas(in, settings);
  settings.seeds = take_seeds(in, settings.sentinel.empty() ? 6379 : 26379);
  settings.tls = store_tls::take(in, in.scheme == "rediss");
  settings.login = in.take_login();
  if (!in.query.empty())
    in.refuse("has an unknown parameter " + printable(in.query.front().first)
              + "; use table, tokens, history, layout, durability or socket; "
                "sentinel, replicas or hash-tag; or rediss:// with ssl-ca, "
                "ssl-cert, ssl-key or ssl-name");
  auto database = database_of(in);
  if (!settings.has_replica_choice
      && (!settings.sentinel.empty() || settings.seeds.size() > 1))
    in.refuse(std::string{"is for Sentinel or a cluster, but does not say how "
                          "many replicas must confirm a write; "}
              + replica_choices);
  settings.database = parse_number<int>(database).value_or(0);
  settings.timeout = in.timeout();
  settings.display = options.display = display_of(in, database);
  options.group = std::make_shared<redis_group>(std::move(settings));
  auto result = locks ? redis_locks(options, *locks) : redis_leases(options);
  result.login = options.group->settings.login;
  result.inspect = std::bind_front(inspect_redis, options.group, result.open);
  return result;
}

std::string hiredis_version() {
  return std::to_string(HIREDIS_MAJOR) + '.' + std::to_string(HIREDIS_MINOR)
         + '.' + std::to_string(HIREDIS_PATCH);
}

} // namespace

LEASEHOLD_STORE_LINK(redis) {
  static constexpr store_client client{configure_redis, "hiredis",
                                       hiredis_version};
  link_client("redis", client);
}

} // namespace leasehold::internal

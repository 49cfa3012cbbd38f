// SPDX-License-Identifier: Apache-2.0
//
// Reads redis:// URLs.
#include "leasehold/identifier.hpp"
#include "leasehold/redis/redis_store.hpp"
#include "leasehold/url/url_reader.hpp"

#include <utility>

namespace leasehold::internal {

namespace {

/// There are no tables. Connecting checks the server's settings.
failure check_server(const redis_options& options) {
  list_query any;
  any.limit = 1;
  auto found = make_redis_store(options)->list(any);
  return {found.code, found.also, std::move(found.detail)};
}

source_parts configure_redis(const std::string& text,
                             const backend::store_options& given) {
  url_reader in{text, given};
  redis_options options;
  auto locks = in.take_lock_prefix();
  // Keys start with the table name.
  in.take_table(dialect::mysql, options);
  auto& connection = options.connection;
  connection.durable = !in.take_switch("durability", "aof", "none");
  connection.socket = in.take("socket", "");
  if (!in.query.empty())
    in.refuse("has an unknown parameter " + printable(in.query.front().first)
              + "; use table, tokens, history, layout, durability or socket");
  auto database = in.database("redis://host:6379/0");
  auto place = in.single_host();
  if (!connection.socket.empty()) {
    if (!in.hosts.empty())
      in.refuse("names a host and a socket; use one of them");
    in.show("socket", connection.socket);
  }
  if (database.size() > 5
      || database.find_first_not_of("0123456789") != std::string::npos)
    in.refuse("has a path that is not a database number, as in "
              "redis://host:6379/0; to name the keys write ?table=NAME");
  if (!database.empty())
    connection.database = std::stoi(database);
  if (!place.host.empty())
    connection.host = place.host;
  if (!place.port.empty())
    connection.port = std::stoi(place.port);
  connection.user = in.user.value_or("");
  connection.password = in.password.value_or("");
  connection.timeout = given.timeout;
  // A user without a password is usually a password without its colon.
  auto hides_user
    = !in.password && !connection.user.empty() && connection.user != "default";
  options.display
    = in.display("redis://" + (hides_user ? "***@" : in.shown_user()) + in.hosts
                 + "/" + database);
  if (locks)
    return redis_locks(options, *locks);
  auto check = [options] { return check_server(options); };
  return {options.display, options.table.plain(),
          [options] { return make_redis_store(options); }, check, check};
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

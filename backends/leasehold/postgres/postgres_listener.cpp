// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_store.hpp"
#include "leasehold/session/store_threads.hpp"
#include "leasehold/support/full_store.hpp"
#include "leasehold/support/text.hpp"

#include <cstdint>
#include <utility>

namespace leasehold::internal {

namespace {

bool listen_on(postgres_connection& connection, const postgres_options& options,
               const backend::on_freed& tell, listener_stop stop) {
  auto end = [&] { return limit_clock::now() + options.connection.timeout; };
  if (auto got = connection.connect(end()); !got.ok()) {
    // A refusal costs the server a whole login, and others need the next free
    // connection more. Waiters poll meanwhile.
    if (says_server_is_full(got.message))
      stop.is_requested(max_listener_silence / std::chrono::milliseconds{1});
    return false;
  }
  if (connection.is_pooled()) {
    // A connection pooler, such as PgBouncer, delivers no notifications. So the
    // listener idles until it is stopped, and waiters have to poll.
    connection.drop();
    return stop.is_requested(-1);
  }
  auto sql = "listen " + channel_of(options.table);
  if (stop.is_requested() || !connection.run_text(sql, end()).ok())
    return false;
  // Notifications before LISTEN were missed, so any lease may be free.
  tell({});
  while (connection.await_notifications(
           limit_clock::now() + max_listener_silence, stop.fd)
         && !stop.is_requested()) {
    if (auto notes = connection.take_notifications(); !notes.empty())
      tell(notes);
    else if (!connection.run_text("select 1", end()).ok())
      break;
  }
  return true;
}

} // namespace

// The name is a hash, so that any table name fits. All versions of leasehold
// must agree on it: FNV-1a, lowest digit first. It ignores the schema, because
// `t` and `public.t` may be one table. A table of the same name in another
// schema only causes a needless poll.
std::string channel_of(const table_name& table) {
  auto hash = std::uint64_t{14695981039346656037u};
  for (auto c : table.base)
    hash = (hash ^ static_cast<unsigned char>(c)) * 1099511628211u;
  auto digits = hex_digits(hash);
  return "leasehold_" + std::string{digits.rbegin(), digits.rend()};
}

std::unique_ptr<backend::listener>
make_postgres_listener(const postgres_options& options,
                       backend::on_freed tell) {
  auto connection = std::make_shared<postgres_connection>(options.connection);
  return start_listener(
    [connection, options, tell = std::move(tell)](listener_stop stop) {
      return listen_on(*connection, options, tell, stop);
    });
}

} // namespace leasehold::internal
